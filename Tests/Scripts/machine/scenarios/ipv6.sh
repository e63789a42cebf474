# shellcheck shell=bash
# With overlay.outboundIPv6, a guest with systemd-networkd keeps the address and route that a router advertises.
declare here

advertise() { client "$here/advertise.py" lan 2001:db8:: "$1"; }
has_route() { advertise "$1" && on 1 "ip -6 route show default | grep -E 'proto ra.*expires $2' && ip -6 address show dev eth0 | grep 2001:db8::"; }
client sysctl -qw net.ipv6.conf.all.forwarding=1
client ip address add 2001:db8::fe/64 dev lan
client ip address add 2001:db8:99::1/128 dev lo
client busybox httpd -h /etc -p '[2001:db8:99::1]:80'

boot 1
check "networkd takes advertisements" on 1 "sed -i '/^LinkLocalAddressing\|^IPv6AcceptRA/d' /etc/systemd/network/node1.network && networkctl reload"
eventually "the guest has a route" has_route 2900 '2[0-9]{3}'
install_package 1
make_swarm 1
fetch='docker exec web.node1 /bin/busybox wget -qO- "http://[2001:db8:99::1]/hostname"'
check "by default a task has no way out" not on 1 "$fetch"
check "the setting is reloaded" on 1 'echo "{\"overlay\": {\"outboundIPv6\": true}}" > /etc/waggle/waggle.json && systemctl reload waggle'
eventually "the running task gets out by the advertised route" on 1 "$fetch"
eventually "the guest follows the next advertisement" has_route 5900 '5[0-9]{3}'
check "networkd restarts" on 1 'systemctl restart systemd-networkd'
eventually "it still follows them" has_route 8900 '8[0-9]{3}'
eventually "the task still gets out" on 1 "$fetch"
