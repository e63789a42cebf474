# shellcheck shell=bash
# Each planted fault is named by `waggle doctor`, and no other one; a healthy swarm has none. Each command that the
# doctor prints is run, and the fault has to go.
declare root work
declare -a daemons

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
# The nodes have no systemd: run_on N COMMAND.
run_on() {
    case $2 in
        'systemctl restart docker') echo start >> "$work/$1/orders" ;;
        'systemctl start waggle') start_daemon "$1" ;;
        'systemctl restart waggle') kill_daemon "$1" && start_daemon "$1" ;;
        *) DOCKER_HOST=unix://$work/$1/waggle.sock at "$1" sh -c "$2" ;;
    esac
}
# Runs the commands of the last report, as a user would; with `gone`, those for a node that is gone for good.
apply() {
    local node step
    while read -r -u 3 node step; do
        [ "${1:-}" = "$([[ $step != *'gone for good'* ]] || echo gone)" ] || continue
        step=${step#*gone for good? }
        if [[ $step =~ ^on\ (node.):\ (.*) ]]; then node=${BASH_REMATCH[1]} step=${BASH_REMATCH[2]}; fi
        run_on "${node#node}" "${step%%, and *}" &> "$work/fix" || give_up "$step: $(< "$work/fix")"
    done 3< <(grep '^{' "$work/report" | jq -r '.findings[] | .node + " " + (.fix | split("; ")[])')
}
repair() {
    apply "$@"
    eventually "its fix works" finds 1
}
# The same for a rule of `plant`, which stays until the fault is gone.
repair_rule() {
    repair
    at "$1" nft delete table inet planted
}
spares_firewall() { check "$1" not grep -E 'firewall|gets no packets' <(waggle_on 1 doctor); }
server=(--no-resolve-image --stop-signal KILL box:1 busybox httpd -f -h /etc)

# Some faults are planted in the packets of VXLAN.
check "the mesh is in clear text" docker network rm ingress <<< y
eventually "with a new ingress network" docker network create -d overlay --ingress --opt encrypted=false ingress
check "networks are created" eval 'docker network create -d overlay --opt encrypted=false --subnet 10.5.0.0/24 shop && docker network create -d overlay --opt encrypted vault'
check "a service runs on both nodes" docker service create -q --update-monitor 100ms --name web --mode global -p 8080:80 \
    --network shop --network vault --hostname '{{.Node.Hostname}}' "${server[@]}"
eventually "a healthy swarm has no finding" finds 1
check "neither has its worker" finds 2
start=$EPOCHREALTIME
check "the text says so" prints '^No faults on 2 nodes\.$' waggle_on 1 doctor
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
eventually "a task on another node is asked" prints '^10\.[0-9.]+$' waggle_on 1 dig --from apart +short tasks.apart
check "explain names the other network" prints 'hint: the service apart is on the network far' waggle_on 1 explain apart --from web
eventually "it names a pending task" prints 'hint: .*stuck.1 is pending: no suitable node' waggle_on 1 explain tasks.stuck --from web
check "it names a similar name" prints 'hint: a similar name exists: web' waggle_on 1 explain wbe --from web
eventually "the log has a failed task" grep -E 'task failed.*broken\.1.*non-zero exit \(3\).* time=' "$work/1/log"
check "and a new service" grep 'service created.*service=stuck' "$work/1/log"
check "they are removed" docker service rm apart stuck broken

# Errors of tasks
failing=(docker service create -d --restart-condition none -e DATA=/srv/missing-data)
check "a service mounts a missing folder" "${failing[@]}" --name lost --mount type=bind,src=/srv/missing-data,dst=/data "${server[@]}"
check "another's health check fails" "${failing[@]}" --name sick --health-cmd curl --health-interval 200ms --health-retries 1 "${server[@]}"
eventually "service ps has the whole error" prints 'does not exist: /srv/missing-data' docker service ps --no-trunc lost
eventually "and the check's last line" prints 'unhealthy container: .*curl: not found' docker service ps --no-trunc sick
eventually "the log has both failures" prints '^2$' grep -cE 'task failed.*(lost|sick)\.1' "$work/1/log"
check "but neither text" not grep -E 'missing-data|curl: not found' "$work"/?/log
check "they are removed" docker service rm lost sick

# Faults
plant 2 input 'udp dport 4789 drop'
fault "4789 is closed in one direction" node2:vxlan
check "the sender is named" says 'port 4789/udp gets no packets from node1'
eventually "the node notices by itself" prints 'the overlay path to node2 is broken' docker info -f '{{.Swarm.Error}} {{.Warnings}}'
check "status has it" prints 'problem +the overlay path to node2 is broken' waggle_on 1 status
check "a metric has it" prints '^waggle_overlay_broken_paths 1' at 1 curl -s 127.0.0.1:9353/metrics
check "new connections avoid it" test "$(get 'http://192.0.2.1:8080/hostname?[1-20]' | sort | uniq -c | xargs)" = '20 node1'
repair_rule 2
eventually "they use it again" prints node2 get http://192.0.2.1:8080/hostname

plant 1 output 'udp dport 7946 drop'
fault "7946/udp is closed at the sender" node2:gossip
repair_rule 1
at 2 iptables -I INPUT -p tcp --dport 7946 -j REJECT
plant 2 input 'tcp dport 7946 reject'
fault "iptables and nftables reject 7946/tcp" node2:gossip
repair_rule 2
at 2 iptables -F INPUT
plant 2 input 'udp dport 4788 drop'
fault "WireGuard's port is closed" node2:wireguard
repair_rule 2
plant 1 input 'iif != lo tcp dport 2377 drop'
check "the worker finds 2377 closed" finds 2 node1:managerPort
fault "so does the manager" node1:managerPort
repair_rule 1
# A card that leaves checksums unfinished: that of a probe's SYN then has only its addresses, protocol and length.
sum=$((6 + 40))
for space in /run/netns/waggle-*mesh; do
    IFS=. read -r a b c d < <(nsenter "--net=$space" ip -o -4 address | grep -oE 'inet 10\.[0-9.]+' | cut -c 6-)
    sum=$((sum + (a + c) * 256 + b + d))
done
plant 2 input "udp dport 4789 @th,312,8 6 @th,528,16 $((sum % 65535)) drop"
# A fault of the path between two nodes is named at the first, with the other in its text.
fault "TCP is dropped inside VXLAN" node1:checksums
repair_rule 2
ip link set port2 mtu 1300
fault "the path's MTU is 1300" node1:mtu
check "it is measured" says 'above 1300 bytes'
repair
task_resolves() { docker exec "$(on 2 ps -f name=web --format '{{.Names}}')" busybox timeout 2 busybox nslookup -type=a www.example.net 192.0.2.254; }
check "a task reaches the upstream" task_resolves
for rules in 'policy drop; ip daddr 192.0.2.254 udp dport 53 drop' 'ip daddr 192.0.2.254 udp dport 53 drop; counter drop'; do
    plant 2 forward "$rules"
    fault "forwarded packets are dropped" node2:forwarding
    repair
    check "it has opened no published port" not get -m 1 http://192.0.2.2:8080/hostname
    check "nor a destination that the chain closes" not task_resolves
    at 2 nft delete table inet planted
done
plant 2 forward 'iif eth0 meta l4proto tcp ct original proto-dst 8080 drop'
fault "a published port that the node closes is no fault"
check "but a note" says '"notes": ?.{1,3}"node": ?"node2".*8080/tcp is closed to node1.*inet planted forward'
at 2 nft delete table inet planted
at 1 iptables -I DOCKER-USER -i eth0 -m conntrack --ctstate NEW -j DROP
check "also with iptables" prints '^node1: note: .*8080/tcp.* chain DOCKER-USER\.$' waggle_on 1 doctor
at 1 iptables -D DOCKER-USER 1
nft 'table netdev between { chain c { type filter hook ingress device port2 priority 0; tcp dport 8080 drop; }; }'
fault "the network drops the packets to a published port" node1:mesh
nft delete table netdev between
plant 2 output 'ip daddr 192.0.2.254 udp dport 53 drop'
fault "the upstream is dead" node2:upstreams
at 2 nft delete table inet planted
plant 2 input 'ip saddr 192.0.2.254 udp sport 53 @th,80,16 set 0x8185 udp checksum set 0'
fault "the upstream refuses" node2:upstreams
check "its answer is named" says 'answers REFUSED'
mend 2
inner=$(at 2 ip -o -4 address show waggle_gwbridge | sed -E 's,.*inet ([0-9]+\.[0-9]+).*,\1.5.0/24,')
at 2 ip route add "$inner" via 192.0.2.254
fault "a route leads into the gateway bridge's subnet" node2:subnets
at 2 ip route delete "$inner"
at 2 ip route add 10.5.0.128/25 via 192.0.2.254
fault "a subnet clashes" node2:subnets
at 2 ip route delete 10.5.0.128/25
check "a small network gets too many tasks" eval "docker network create -d overlay --subnet 10.6.0.0/29 tiny &&
    docker service create -d --name crowd --network tiny --replicas 6 ${server[*]}"
fault "a subnet is full, and tasks wait for it" node1:addresses
check "the service is removed" docker service rm crowd
fallocate -l 500M /run/state2/filler
fault "a disk is nearly full" node2:disk
rm /run/state2/filler
mount -o "remount,nr_inodes=$(($(df --output=iused /run/state2 | tail -n 1) + 20))" /run/state2
fault "a disk has few inodes" node2:disk
mount -o remount,nr_inodes=100000 /run/state2
# The real limit is the whole machine's, so the node gets a file in its place.
echo 1 > "$work/limit"
at 2 mount --bind "$work/limit" /proc/sys/net/netfilter/nf_conntrack_max
echo 1000 | tee "$work/limit" > "$work/count"
at 2 mount --bind "$work/count" /proc/sys/net/netfilter/nf_conntrack_count
fault "the table of connections is full" node2:tables
repair
echo stop >> "$work/2/orders"
fault "an engine is stopped" node2:engine
repair

# Published ports
nsenter --net=/run/netns/node2 timeout 5m socat TCP-LISTEN:9090,fork /dev/null &
holder=$!
check "a service has a limited port" docker service create -q --update-monitor 100ms --name db -p 5432:80 -p 9090:80 \
    -l waggle.publish.5432=127.0.0.1 --constraint node.hostname==node1 "${server[@]}"
fault "another program has a port on a node without its task" node2:mesh
check "status has it" prints 'problem +port 9090/tcp: already in use' waggle_on 2 status
kill "$holder"
for n in 1 2; do
    plant "$n" input 'policy drop; iif lo accept; ct state established,related accept; th dport { 2377, 7946, 4788, 4789 } accept'
done
eventually "a port that is closed on purpose is no fault" finds 1
for n in 1 2; do at "$n" nft delete table inet planted; done
check "the services are removed" docker service rm web db
eventually "ingress is removed" eval 'yes | docker network rm ingress || ! docker network inspect ingress'
eventually "it is encrypted" docker network create -d overlay --ingress --opt encrypted ingress
plant 2 input 'udp dport 4789 drop'
fault "4789 is closed while ingress is encrypted" node2:vxlan
repair_rule 2
check "what is not checked then is listed" prints 'could not check large packets' waggle_on 1 doctor

# Nodes
kill -STOP "${daemons[2]}"
spares_firewall "a daemon that hangs is no closed port"
fault "it is named" node2:node
repair
check "node2 leaves" on 2 swarm leave
check "and joins again" on 2 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377
spares_firewall "a node that is starting has no closed port"
fault "its old record is named" node2:node
repair
check "node2 leaves once more" on 2 swarm leave
eventually "its record is removed" docker node rm node2
echo stop >> "$work/2/orders"
eventually "its engine has stopped" not on 2 ps
check "it joins without an engine" on 2 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377
fault "the engine is named, and not the version of Waggle" node2:engine
repair
kill_daemon 2
fault "a daemon does not run" node2:node
mkdir "$work/tools"
PATH=$work/tools:$PATH repair
# shellcheck disable=SC2016
printf '#!/bin/sh\n[ "$1" != -Version ] || exec sleep 10\nexec %s "$@"\n' "$(command -v ip)" > "$work/tools/ip"
chmod +x "$work/tools/ip"
check "a slow tool is not called missing" prints 'whether ip works' finds 2
rm "$work/tools/ip"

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
repair
kill_daemon 2
fault "it is lost for good" node1:quorum
apply gone
fault "the other manager is left" node2:node
repair gone
