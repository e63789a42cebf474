# shellcheck shell=bash
# Three members find each other by hostname, although none is healthy before they have a quorum.

load "1 2" etcd
deploy store
eventually "all members are healthy" prints 3/3 docker service ls
check "node1 writes" on 1 exec "$(on 1 ps -lq)" etcdctl put colour green
check "node2 reads" prints green on 2 exec "$(on 2 ps -lq)" etcdctl get colour
check "no member has failed" prints '^3$' eval 'docker service ps -q store_etcd | wc -l'
