# shellcheck shell=bash
# Three members find each other by hostname, although none is healthy before they have a quorum.

load "1 2" etcd
deploy store
eventually "all members are healthy" prints 3/3 docker service ls
check "node1 writes" on 1 exec "$(on 1 ps -lq)" etcdctl put colour green
check "node2 reads" prints green on 2 exec "$(on 2 ps -lq)" etcdctl get colour
check "no member has failed" prints '^3$' eval 'docker service ps -q store_etcd | wc -l'

# Three more find each other by SRV records, and store their targets.
docker stack rm store > /dev/null
check "kv is deployed" docker stack deploy --resolve-image never --detach=true -c discovery.yml kv
eventually "they form a cluster under a health check" prints 3/3 docker service ls -f name=kv
etcdctl() { on "$1" exec "$(on "$1" ps -q -f name=kv_etcd | head -1)" etcdctl "${@:2}"; }
for round in 1 2; do
    check "rolling update $round ends" timeout 5m docker service update --force --no-resolve-image kv_etcd
    check "and the cluster takes writes" etcdctl 1 put round "$round"
    check "which reach the other node" prints "^$round$" etcdctl 2 get round
done
check "the members have their slots' names" prints 'https://kv-etcd-[0-9a-f]+-3\.etcd:2380' etcdctl 1 member list
