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
ip link set port1 down
export DOCKER_HOST=unix://$work/2/waggle.sock
begun=$SECONDS
eventually "the leader loses power, and the client goes on" works
echo "figure: a client behind Unbound has only working addresses after $((SECONDS - begun)) s"
for _ in 1 2 3 4 5 6 7; do sleep 1; works > /dev/null || give_up "the client keeps working"; done
