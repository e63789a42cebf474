# shellcheck shell=bash
# Prometheus and HAProxy find tasks by SRV records, and Unbound resolves the zone through a delegation.
declare images work

check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
for n in 2 3; do check "node$n joins" on "$n" swarm join --token "$(docker swarm join-token -q manager)" 192.0.2.1:2377; done
load 1 busybox prometheus haproxy unbound
deploy shop

scraped() { get -G --data-urlencode 'query=count(stock)' http://192.0.2.2:9090/api/v1/query; }
balanced() { [ "$(for _ in $(seq 20); do get 192.0.2.3:8000/hostname; done | sort -u | wc -l)" -eq "$1" ]; }
eventually "Prometheus scrapes both tasks" prints '"2"]' scraped
eventually "HAProxy balances over them" balanced 2
check "the service grows" docker service scale -d shop_web=5
eventually "Prometheus follows" prints '"5"]' scraped
eventually "so does HAProxy" balanced 5

# The company's resolver, which has the parent zone.
mkdir "$work/unbound"
tar -C "$work/unbound" -xf "$images/unbound.tar"
cp unbound.conf example.com.zone "$work/unbound/"
mkdir -p "$work/unbound/dev"
timeout 20m chroot "$work/unbound" /bin/unbound -d -c /unbound.conf &> "$work/unbound.log" &
unbound=$!
trap 'kill "$unbound"; stop_nodes' EXIT
resolve() { dig +short +time=3 +tries=1 @127.0.0.1 "$@" | grep -v '^;' | sort | xargs; }
eventually "Unbound follows the delegation" prints '^192.0.2.1 192.0.2.2 192.0.2.3$' resolve shop_web.swarm.example.com
check "also to SRV records" prints '10 100 8080 node2.node.swarm.example.com' resolve _8080._tcp.shop_web.swarm.example.com SRV

# A client that tries no second address: each one has to work.
works() {
    local address all
    all=$(resolve shop_web.swarm.example.com)
    [ -n "$all" ] || return 1
    for address in $all; do get "$address:8080/hostname" || return; done
}
check "a client reaches the service by its name" works

# node3 is cut off from the other nodes, but not from clients.
check "the tasks leave node3" docker service update -d --replicas 2 --update-parallelism 0 --constraint-add node.hostname!=node3 shop_web
eventually "it has none" not prints . on 3 ps -q -f name=shop_web
eventually "all nodes answer" works
at 3 nft 'add table ip cut; add chain ip cut in { type filter hook prerouting priority -400; ip saddr 192.0.2.1-192.0.2.2 drop; }'
at 3 nft 'add chain ip cut out { type filter hook postrouting priority 0; ip daddr 192.0.2.1-192.0.2.2 drop; }'
sleep 10
for _ in $(seq 32); do
    prints '192.0.2.[12]' resolve shop-web.swarm.example.com > "$work/output" || give_up "each lookup has a working node"
    prints '192.0.2.[12]' dig +short @192.0.2.3 shop-web.swarm.example.com > "$work/output" || give_up "node3 keeps its answers"
    sleep 1
done
check "node3 still knows the others" prints '^192.0.2.1$' dig +short @192.0.2.3 node1.node.swarm.example.com
check "it denies nothing" prints 'status: SERVFAIL' dig @192.0.2.3 new.swarm.example.com
check "and explain says why" prints 'keeps its last answers' waggle_on 3 explain new.swarm.example.com
check "without a quorum it blames no other node" refuses 'no quorum' waggle_on 3 explain --from shop_web web
check "the others leave it out" not prints 192.0.2.3 dig +short @192.0.2.1 shop_web.swarm.example.com
at 3 nft delete table ip cut
eventually "the partition ends" prints 'status: NXDOMAIN' dig @192.0.2.3 new.swarm.example.com
eventually "and all nodes are ready" not prints 'Down|Unreachable' docker node ls

ip link set port1 down
export DOCKER_HOST=unix://$work/2/waggle.sock
begun=$SECONDS
eventually "the leader loses power, and the client goes on" works
echo "figure: a client behind Unbound has only working addresses after $((SECONDS - begun)) s"
for _ in 1 2 3 4 5 6 7; do sleep 1; works > /dev/null || give_up "the client keeps working"; done
