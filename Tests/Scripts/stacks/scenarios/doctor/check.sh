# shellcheck shell=bash
# Each planted fault is named by `waggle doctor`, and no other one; a healthy swarm has none.
declare root work

timeout 20m python3 "$root/fixtures/demo/upstream.py" "$work/upstream" 192.0.2.254 53 &
upstream=$!
trap 'kill "$upstream"; stop_nodes' EXIT

# Whether the findings on a node are exactly these, each as NODE:CHECK: finds N FINDING...
finds() {
    local report status=0
    report=$(waggle_on "$1" doctor --json) || status=$?
    echo "$report"
    [ "$(jq -r '[.findings[] | .node + ":" + .check] | join(" ")' <<< "$report")" = "${*:2}" ] && [ "$status" -eq $(($# > 1)) ]
}
says() { grep -E "$1" "$work/report"; }
fault() {
    eventually "$1" finds 1 "${@:2}"
    cp "$work/output" "$work/report"
}
plant() { at "$1" nft "table inet planted { chain $2 { type filter hook $2 priority 0; $3; }; }"; }
mend() {
    at "$1" nft delete table inet planted
    eventually "it is healthy again" finds 1
}
server=(--no-resolve-image --stop-signal KILL box:1 busybox httpd -f -h /etc)

check "networks are created" eval 'docker network create -d overlay --subnet 10.5.0.0/24 shop && docker network create -d overlay --opt encrypted vault'
check "a service runs on both nodes" docker service create -q --update-monitor 100ms --name web --mode global -p 8080:80 \
    --network shop --network vault --hostname '{{.Node.Hostname}}' "${server[@]}"
eventually "a healthy swarm has no finding" finds 1
check "neither has its worker" finds 2
start=$EPOCHREALTIME
check "the text says so" prints '^No faults on 2 nodes' waggle_on 1 doctor
echo "figure: doctor takes $(awk "BEGIN { printf \"%.1f\", $EPOCHREALTIME - $start }") s"
check "probes leave no problem or warning" not grep -E 'problem|^warning [^c]' <(waggle_on 2 status) "$work"/?/log
check "status shows the swarm" prints 'quorum +yes, 1 of 1' waggle_on 1 status

# Names
vip=$(docker service inspect -f '{{range .Endpoint.VirtualIPs}}{{println .Addr}}{{end}}' web | sed -n 's,^\(10\.5.*\)/.*,\1,p')
for from in web shop "$(docker ps -q)" "$(docker ps --format '{{.Names}}')"; do
    check "dig asks from $from" prints "^$vip$" waggle_on 1 dig --from "$from" +short web
done
check "query does too" prints "^$vip$" waggle_on 2 query --from web --short web
check "a stranger is refused" refuses 'no sandbox, service' waggle_on 1 dig --from nobody web
check "more services are created" eval "docker network create -d overlay far &&
    docker service create -d --name apart --network far --constraint node.hostname==node2 ${server[*]} &&
    docker service create -d --name stuck --network shop --constraint node.hostname==none ${server[*]} &&
    docker service create -d --name broken --restart-condition none --no-resolve-image box:1 sh -c 'exit 3'"
eventually "the node of a task is named" refuses 'run the command on node2' waggle_on 1 dig --from apart web
check "explain names the other network" prints 'hint: the service apart is on the network far' waggle_on 1 explain apart --from web
eventually "it names a pending task" prints 'hint: .*stuck.1 is pending: no suitable node' waggle_on 1 explain tasks.stuck --from web
check "it names a similar name" prints 'hint: a similar name exists: web' waggle_on 1 explain wbe --from web
eventually "the log has a failed task" grep -E 'task failed.*broken\.1.*non-zero exit \(3\).* time=' "$work/1/log"
check "and a new service" grep 'service created.*service=stuck' "$work/1/log"
check "they are removed" docker service rm apart stuck broken

# Faults
plant 2 input 'udp dport 4789 drop'
fault "4789 is closed in one direction" node2:vxlan
check "the sender is named" says 'port 4789/udp gets no packets from node1'
eventually "the node notices by itself" prints 'the overlay path to node2 is broken' docker info -f '{{.Swarm.Error}} {{.Warnings}}'
check "status has it" prints 'problem +the overlay path to node2 is broken' waggle_on 1 status
check "a metric has it" prints '^waggle_overlay_broken_paths 1' at 1 curl -s 127.0.0.1:9353/metrics
check "new connections avoid it" test "$(get 'http://192.0.2.1:8080/hostname?[1-20]' | sort | uniq -c | xargs)" = '20 node1'
mend 2
eventually "they use it again" prints node2 get http://192.0.2.1:8080/hostname

plant 2 input 'udp dport 7946 drop'
fault "7946/udp is closed" node2:gossip
mend 2
# A fault that breaks both directions between two nodes is named at the first, with the other in its text.
plant 2 input 'udp dport 4788 drop'
fault "WireGuard's port is closed" node1:wireguard
mend 2
plant 1 input 'iif != lo tcp dport 2377 drop'
fault "2377 is closed" node1:managerPort
mend 1
ip link set port2 mtu 1300
fault "the path's MTU is 1300" node1:mtu
check "it is measured" says 'above 1300 bytes'
ip link set port2 mtu 1500
plant 2 input 'udp dport 4789 @th,312,8 6 drop'
fault "TCP is dropped inside VXLAN" node1:checksums
mend 2
plant 2 forward 'policy drop'
fault "forwarded packets are dropped" node2:forwarding
check "the fix works" at 2 sh -c "$(jq -r '.findings[0].fix' <(grep '^{' "$work/report"))"
eventually "nothing is left of it" finds 1
mend 2
plant 2 output 'ip daddr 192.0.2.254 udp dport 53 drop'
fault "the upstream is dead" node2:upstreams
mend 2
at 2 ip route add 10.5.0.128/25 via 192.0.2.254
fault "a subnet clashes" node2:subnets
at 2 ip route delete 10.5.0.128/25
check "a small network gets too many tasks" eval "docker network create -d overlay --subnet 10.6.0.0/29 tiny &&
    docker service create -d --name crowd --network tiny --replicas 6 ${server[*]}"
fault "a subnet is full" node1:addresses
check "the service is removed" docker service rm crowd
fallocate -l 500M /run/state2/filler
fault "a disk is nearly full" node2:disk
rm /run/state2/filler
echo stop >> "$work/2/orders"
fault "an engine is stopped" node2:engine
echo start >> "$work/2/orders"
eventually "it is healthy again" finds 1

ip link set port2 down
start=$EPOCHREALTIME
check "a node is dead" finds 1 node2:node
echo "figure: doctor takes $(awk "BEGIN { printf \"%.1f\", $EPOCHREALTIME - $start }") s with a dead node"
ip link set port2 up
eventually "it is healthy again" finds 1
check "node2 is promoted" docker node promote node2
eventually "it is a manager" prints Reachable docker node ls
eventually "two managers are healthy" finds 2
kill_daemon 2
fault "the quorum is lost" node1:quorum
