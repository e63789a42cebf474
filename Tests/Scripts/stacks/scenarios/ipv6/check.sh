# shellcheck shell=bash
# A swarm whose nodes have only IPv6 between them, and the containers' way out by IPv6.
declare root work

ip address add 2001:db8::fe/64 dev lan nodad
ip address add 2001:db8:99::1/128 dev lo
timeout 10m python3 "$root/fixtures/demo/upstream.py" "$work/upstream" 2001:db8::fe 53 &
servers=($!)
timeout 10m busybox httpd -f -h / -p '[2001:db8:99::1]:80' &
servers+=($!)
trap 'kill "${servers[@]}"; stop_nodes' EXIT
for n in 1 2; do
    at "$n" ip address add "2001:db8::$n/64" dev eth0 nodad
    at "$n" sysctl -qw net.ipv6.conf.all.forwarding=0 net.ipv6.conf.eth0.autoconf=0
done
sysctl -qw net.ipv6.conf.all.forwarding=1
# Whether the kernel of node1 takes a router's advertisement of a default route.
advertise() { "$root/Tests/Scripts/machine/advertise.py" lan 2001:db8:: 1800 && prints 'proto ra' at 1 ip -6 route show default; }
eventually "a router is known" advertise
at 1 ip -4 address flush dev eth0
at 2 ip6tables -P FORWARD DROP
check "the swarm finds its address" prints '\[2001:db8::1\]:2377' docker swarm init
join=(on 2 swarm join --token "$(docker swarm join-token -q manager)" '[2001:db8::1]:2377')
eventually "its manager has described itself" prints NanoCPUs docker node inspect self
check "a data path of IPv4 is refused" refuses 'run over IPv6' "${join[@]}" --data-path-addr 192.0.2.2
at 2 ip -4 address flush dev eth0
# Since it is deprecated, the kernel does not choose it for other packets.
data_address=(2001:db8::22/64 dev eth0 preferred_lft 0)
at 2 ip address add "${data_address[@]}" nodad
check "node2 joins" "${join[@]}" --data-path-addr 2001:db8::22

docker network create -d overlay --opt encrypted secret > /dev/null
docker network create -d overlay --internal closed > /dev/null
check "an IPv6 subnet gets a warning" prints 'fd00:7::/64 has no effect' curl -s --unix-socket "$work/1/waggle.sock" http://waggle/networks/create \
    --json '{"Name": "plain", "Driver": "overlay", "Options": {"encrypted": "false"}, "IPAM": {"Config": [{"Subnet": "10.9.0.0/24"}, {"Subnet": "fd00:7::/64"}]}}'
create() {
    check "$1 is created" docker service create -d --no-resolve-image --stop-signal KILL --name "$1" ${INTERFACES:+"--label=waggle.interfaces=$INTERFACES"} \
        --constraint "node.hostname==node$2" "${@:3}" box:1 busybox httpd -f -h /
}
create web1 1 --network plain --network secret
create web2 2 --network plain --network secret -p 8080:80
create host 1 -p mode=host,published=8081,target=80
create closed 1 --network closed
fetch() { docker exec "$1.1" busybox timeout "${3:-10}" busybox wget -qO /dev/null "http://$2/bin/busybox"; }

for network in plain secret; do eventually "a large file crosses the network $network" fetch web1 "web2.$network"; done
check "the MTUs leave room for IPv6" prints '^1430 1350$' docker exec web1.1 sh -c 'cat /sys/class/net/eth[01]/mtu | busybox xargs'
for n in 1 2; do eventually "the mesh answers at node$n" get -o /dev/null "[2001:db8::$n]:8080/bin/busybox"; done
check "no name has an IPv6 address" not prints fd00 docker exec web1.1 sh -c 'nslookup tasks.web2; cat /etc/hosts'
eventually "the zone has the nodes" prints 2001:db8::2 dig +short @2001:db8::1 -p 5353 web2.swarm.test AAAA
eventually "the doctor tests both paths" prints 'No faults' waggle_on 1 doctor
at 2 nft 'table ip6 block { chain in { type filter hook input priority 0; udp dport { 4788, 4789 } drop; }; }'
check "it finds a closed port" refuses '4789' waggle_on 1 doctor
check "and that of WireGuard" grep 4788 <(waggle_on 1 doctor 2>&1)
at 2 nft delete table ip6 block
# The search for a duplicate now takes ten minutes.
at 2 sysctl -qw net.ipv6.conf.eth0.dad_transmits=600
at 2 ip address delete "${data_address[@]}"
at 2 ip address add "${data_address[@]}"
waggle_on 1 doctor &> "$work/tentative" || true
check "an address that is not usable yet is no closed port" not grep 'gets no packets' "$work/tentative"
# If node2 has looked while the address was gone, it says that until its next look.
eventually "the doctor names that address" prints 'cannot send from its address 2001:db8::22' eval 'waggle_on 1 doctor 2>&1 || true'
check "and still no closed port" not grep 'gets no packets' <<< "$(< "$work/output")"
at 2 ip address delete "${data_address[@]}"
at 2 ip address add "${data_address[@]}" nodad
eventually "the overlay works again" fetch web1 web2.plain

far='[2001:db8:99::1]'
for task in web1 web2; do check "$task reaches a host by IPv6" fetch "$task" "$far"; done
check "an internal network stays closed" refuses unreachable fetch closed "$far"
check "the node is still no router on its link" prints '^0$' at 1 sysctl -n net.ipv6.conf.eth0.forwarding
address=$(docker exec host.1 busybox ip -6 -o address show scope global | grep -oE 'fd[0-9a-f:]+')
check "the node reaches its container" at 1 curl --noproxy '*' -fsS -m 3 "[$address]/etc/hostname"
check "another container does not" not fetch web1 "[$address]" 2
ip route add "$address" via 2001:db8::1
check "nor does a neighbour with a route" not get -m 1 "[$address]/etc/hostname"
at 2 sysctl -qw net.ipv6.conf.eth0.accept_redirects=0
at 2 ip route add 2001:db8:99::1 via 2001:db8::1
check "the node forwards nothing else" not at 2 curl --noproxy '*' -fsS -m 1 -o /dev/null "$far/bin/busybox"
at 1 ip -6 route delete default
check "without an uplink, connections are refused" prints '^20$' docker exec web1.1 busybox timeout 5 sh -c \
    "for _ in \$(busybox seq 10); do busybox wget -q 'http://$far/'; busybox wget -q 198.51.100.1; done 2>&1 | busybox grep -c refused"

eventually "the node still takes advertisements" advertise
kill_daemon 1
WAGGLE_OVERLAY_OUTBOUND_IPV6=false start_daemon 1
eventually "without the setting, the way is closed" refuses unreachable fetch web1 "$far" 1
check "and the node forwards no IPv6" prints '^0$' at 1 sysctl -n net.ipv6.conf.all.forwarding
eventually "the doctor suggests it" prints overlay.outboundIPv6 waggle_on 1 doctor
check "the overlay has outlasted that" fetch web1 web2.secret
