# shellcheck shell=bash
# Each recipe of docs/guides/firewalls.md closes the same published ports for IPv4 and IPv6, with the real ufw, firewalld
# and nft on node1. What the machine and the swarm need keeps working.
declare root work

# shellcheck source=tree.sh
source tree.sh
# The node has no systemd, whose part in the recipes is to load this file.
recipe() {
    "${shell[@]}" "systemctl() { [ \$1 = enable ] || nft -f /etc/nftables.conf; }
        $(sed -n "/^### $1\$/,/^##/s/^    //p" "$root/docs/guides/firewalls.md")"
}

helpers=()
trap 'kill "${helpers[@]}" || true; stop_nodes' EXIT
helper() {
    timeout 15m "$@" &
    helpers+=($!)
}
for prefix in 2001:db8 fe80; do
    ip address add "$prefix::fe/64" dev lan nodad
    for n in 1 2; do at "$n" ip address add "$prefix::$n/64" dev eth0 nodad; done
done
helper python3 "$root/fixtures/demo/upstream.py" "$work/upstream" 2001:db8::fe 53
# They stand at the ports of SSH and of a DHCPv6 client.
helper "${node1[@]}" busybox httpd -f -h /bin -p 22
helper "${node1[@]}" socat -u UDP6-RECV:546 "OPEN:$work/leases,creat,append"

serve=(--stop-signal KILL box:1 busybox httpd -f -h /bin)
create=(docker service create -d --restart-delay 0s --no-resolve-image --network shop)
check "the swarm runs over IPv6" docker swarm init --advertise-addr 2001:db8::1
check "node2 joins" on 2 swarm join --token "$(docker swarm join-token -q worker)" '[2001:db8::1]:2377'
check "an encrypted network" docker network create -d overlay --attachable --opt encrypted shop
check "a bridge with IPv6" docker network create --ipv6 --subnet fd00:1::/64 dual
check "ports of the mesh" "${create[@]}" --name mesh --mode global -p 81:80 -p 443:80 "${serve[@]}"
check "one in host mode" "${create[@]}" --name host --constraint node.role==manager -p mode=host,published=3000,target=80 "${serve[@]}"
check "one of a standalone container" docker run -d --restart always --network shop -p 3001:80 "${serve[@]}"
check "one behind Docker's proxy" docker run -d --restart always -p 3002:80 "${serve[@]}"
check "one that Docker forwards by IPv6" docker run -d --restart always --network dual -p 3003:80 "${serve[@]}"
for folder in /usr /lib*; do create+=(--mount "type=bind,src=$folder,dst=$folder,ro"); done
check "one for UDP" "${create[@]}" --name echo -p 3004:7/udp --stop-signal KILL box:1 socat UDP-RECVFROM:7,fork PIPE

# Whether node1 answers at these ports and at no other, in both families: has_open PORT...
has_open() {
    local host port found
    for host in 192.0.2.1 '[2001:db8::1]'; do
        found=$({
            for port in 22 81 443 300{0..3}; do get -m 1 -I "$host:$port/busybox" &> /dev/null && echo "$port" & done
            socat -t 1 - "UDP:$host:3004" <<< 3004
        } | sort -n | xargs)
        echo "$host answers at $found"
        [ "$found" = "$*" ] || return
    done
}
all_are_open() { eventually "without rules, all ports answer" has_open 22 81 443 300{0..4}; }
gets_lease() { socat -u - 'UDP6-SENDTO:[fe80::1%lan]:546,bind=[::]:547' <<< "$1" && grep -x "$1" "$work/leases"; }
gets_route() { "$root/Tests/Scripts/machine/advertise.py" lan 2001:db8:: 1800 && at 1 ip -6 route delete default proto ra; }
at 1 sysctl -qw net.ipv6.conf.eth0.accept_ra=2 net.ipv6.conf.eth0.autoconf=0

follow() {
    check "the recipe for $1" recipe "$1"
    eventually "only SSH and 443 answer" has_open 22 443
    ip -6 neighbour flush dev lan
    check "neighbour discovery and ping work" busybox ping -c 1 2001:db8::1
    eventually "a router's advertisement arrives" gets_route
    eventually "a reply of DHCPv6 arrives" gets_lease "$1"
    eventually "the swarm's ports are open" prints '^No faults on 2 nodes\.$' waggle_on 1 doctor
    cp "$work/output" "$work/report"
    check "and the closed port is a note" grep '^node1: note: the published port 81/tcp is closed' "$work/report"
}
disable_ufw() {
    check "ufw is disabled" "${shell[@]}" 'ufw disable; cp /usr/share/ufw/iptables/*.rules /etc/ufw; iptables -F DOCKER-USER; ip6tables -F DOCKER-USER'
    all_are_open
}

all_are_open
: > "$work/etc/nftables.conf"
follow 'Your own nftables'
at 1 nft delete table inet published
all_are_open

follow ufw
disable_ufw

# What `ufw-docker install` does, for one range of private addresses.
cat >> "$work/etc/ufw/after.rules" << 'END'
*filter
:ufw-user-forward - [0:0]
:DOCKER-USER - [0:0]
-A DOCKER-USER -j ufw-user-forward
-A DOCKER-USER -s 172.16.0.0/12 -j RETURN
-A DOCKER-USER -d 172.16.0.0/12 -m conntrack --ctstate NEW -j DROP
COMMIT
END
follow ufw-docker
disable_ufw

# A dockerd that starts after firewalld restores its rules after each reload.
mkdir /run/dbus "$tree/run/dbus"
mount --bind "$tree/run/dbus" /run/dbus
helper "${shell[@]}" 'exec dbus-daemon --system --nofork --nopidfile --nosyslog'
eventually "D-Bus runs" test -S /run/dbus/system_bus_socket
helper "${shell[@]}" 'exec /usr/lib/polkit-1/polkitd --no-debug'
# Waggle does this itself where firewall-cmd is installed.
check "the bridge gets a zone" "${shell[@]}" 'firewall-offline-cmd --zone trusted --add-interface waggle_gwbridge'
helper "${shell[@]}" 'exec firewalld --nofork --nopid --log-target file'
eventually "firewalld runs" "${shell[@]}" 'firewall-cmd --state'
printf '%s\n' stop start >> "$work/1/orders"
eventually "dockerd has restarted" prints '^2$' grep -c '^done' "$work/1/ready"
follow firewalld
check "firewalld allows everything" "${shell[@]}" 'firewall-cmd --set-default-zone trusted; iptables -F DOCKER-USER; ip6tables -F DOCKER-USER'
all_are_open
