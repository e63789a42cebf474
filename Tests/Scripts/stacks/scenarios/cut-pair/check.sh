# shellcheck shell=bash
# A worker, and then a follower, lose only their path to the leader.

# cut_path ONE OTHER
cut_path() { at "$1" nft "table ip cut { chain in { type filter hook prerouting priority -400; ip saddr 192.0.2.$2 drop; };
    chain out { type filter hook output priority 0; ip daddr 192.0.2.$2 drop; }; }"; }
stays_ready() {
    local end=$((SECONDS + 20))
    while [ "$SECONDS" -lt "$end" ]; do
        docker node ls | tee /dev/stderr | not grep -q Down || return
        sleep 1
    done
    prints 'node3 +Ready' docker node ls
}

check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
check "node2 joins as a manager" on 2 swarm join --token "$(docker swarm join-token -q manager)" 192.0.2.1:2377
check "node3 as a worker" on 3 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377
check "it gets a task" docker service create -d --name web --no-resolve-image --stop-signal KILL --constraint node.hostname==node3 box:1 sleep 9999
eventually "which runs" docker exec web.1 hostname
task=$(docker service ps -q web)

cut_path 3 1
check "the worker stays ready" stays_ready
check "with its task" prints "^$task$" docker service ps -q web
check "the leader still reaches that" docker exec web.1 hostname
eventually "the doctor names the path" prints 'cannot connect to node[13], although other nodes can' eval 'waggle_on 1 doctor || true'
check "and no dead node" finds_none 1 'power|gone for good'
at 3 nft delete table ip cut

check "node3 is promoted" docker node promote node3
eventually "and is a manager" prints 'node3 .*Reachable' docker node ls
check "node1 leads" prints 'node1 .*Leader' docker node ls
cut_path 3 1
check "the follower stays ready" stays_ready
check "and passes a change on" on 3 service scale -d web=2
eventually "which it carries out" prints 2/2 on 3 service ls
check "the leader has stayed" prints 'node1 .*Leader' on 3 node ls
at 3 nft delete table ip cut
eventually "the path is back" finds_none 1 .
kill_daemon 2
check "so the two need no third" on 3 service scale -d web=1
