# shellcheck shell=bash
# No name of a running task is denied or cut down to the local tasks: through restarts with and without systemd's
# descriptor store, at a round trip of 400 ms, without a leader, and without UDP.
declare current root waggle work
declare -a daemons

# shellcheck source=../distance/links.sh
source ../distance/links.sh
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
for n in 2 3; do check "node$n joins" on "$n" swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377; done
check "a network is created" docker network create -d overlay shop
create_on_shop peer --mode global
create_on_shop db --constraint node.hostname==node2
check "a service with a virtual IP is created" docker service create -d --no-resolve-image --name web --network shop \
    --constraint node.hostname==node3 --stop-signal KILL box:1 sleep 9999
has() { [ "$(inside "$1" peer dig +short +time=1 +tries=1 @127.0.0.11 "$2" | grep -c '^10\.')" = "$3" ]; }
is_complete() { for n in 1 2 3; do has "$n" tasks.peer 3 && has "$n" db 1 && has "$n" tasks.web 1 || return; done; }
eventually "each node has all names" is_complete

# Asks on each node while a command runs: undenied WHAT COMMAND...
undenied() {
    local n askers=() names right wrong gap
    rm -f "$work/end"
    for n in 1 2 3; do
        names=(db=1 web=1)
        # For other nodes, the tasks of one that has crashed are a last resort until it has a leader again.
        [ "${crashing:-$n}" != "$n" ] || names+=(tasks.peer=3)
        inside "$n" peer ./ask.py "$work/end" "${names[@]}" > "$work/asked$n" 2> "$work/wrong$n" &
        askers+=($!)
    done
    "${@:2}"
    eventually "all names are back" is_complete
    touch "$work/end"
    wait "${askers[@]}"
    longest=0
    for n in 1 2 3; do
        read -r right wrong gap < "$work/asked$n"
        head -n 5 "$work/wrong$n"
        check "$1: node$n gave $right answers and no denial; the longest gap had $gap ms" test "$right" -gt 50 -a "$wrong" = 0
        longest=$((gap > longest ? gap : longest))
    done
}

# Starts a node's daemon through a stand-in for systemd, and takes the build from a link at each start.
start_stored() {
    ln -sf "$waggle" "$work/$1/build"
    printf '#!/bin/sh\nexec python3 %q %q %q 16384 %q "$@"\n' "$root/fixtures/node/manager.py" "$work/$1/"{notify,store,build} > "$work/$1/start"
    chmod +x "$work/$1/start"
    kill_daemon "$1"
    waggle=$work/$1/start start_daemon "$1"
}
starts() { grep -c '^ready ' "$work/$1/log"; }
has_started() { [ "$(starts "$1")" -gt "$2" ]; }
# Restarts node1 by itself, and the others through the store.
restart_all() {
    local n before
    for n in 1 2 3; do
        if [ "$n" = 1 ]; then
            kill "${daemons[1]}" && wait "${daemons[1]}"
            waggle=$current start_daemon 1
        else
            before=$(starts "$n")
            ln -sf "$current" "$work/$n/build"
            kill -USR1 "${daemons[n]}"
            eventually "node$n starts again" has_started "$n" "$before"
        fi
        eventually "it has all names" is_complete
        sleep 1
    done
}
restart_far() {
    for n in 1 2 3; do delay "$n" 100 0; done
    undenied "restarts at 400 ms" restart_all
    for n in 1 2 3; do delay "$n" off; done
}
for n in 2 3; do start_stored "$n"; done
eventually "the names are back" is_complete
if [ -n "${FAR:-}" ]; then restart_far && return; fi
undenied "restarts" restart_all
[ -z "${GOALS:-}" ] || check "the gap of $longest ms is within 800 ms" test "$longest" -le 800
crashing=3 undenied "a crash" eval "kill -USR2 ${daemons[3]}; sleep 3"

check "a member that cannot be asked owes its table" at 2 nft -f - << 'END'
table inet closed { chain in { type filter hook input priority 0; tcp dport 7946 drop; tcp sport 7946 drop; }; }
END
crashing=2 undenied "a missing table" eval "kill -USR2 ${daemons[2]}; sleep 7; at 2 nft delete table inet closed"

check "a service runs on both workers" docker service create -d --no-resolve-image --name pair --network shop --mode global \
    --constraint node.role==worker -p 8080:80 --stop-signal KILL box:1 busybox httpd -f -h /etc
eventually "with two tasks" has 2 tasks.pair 2
kill -STOP "${daemons[1]}"
sleep 25
for n in 2 3; do check "without a leader, node$n has both" has "$n" tasks.pair 2; done
check "and its port reaches both" prints '^2$' eval 'for _ in {1..12}; do get 192.0.2.2:8080/hostname; done | sort -u | wc -l'
kill -CONT "${daemons[1]}"
eventually "each node has all names" is_complete

restart_far

check "node3 gets no UDP of gossip" at 3 nft -f - << 'END'
table inet closed { chain in { type filter hook input priority 0; udp dport 7946 drop; }; }
END
start=$SECONDS
create_on_shop late --constraint node.hostname==node2
eventually "it learns a new name" has 3 late 1
check "within 40 s" test $((SECONDS - start)) -le 40
eventually "and lists the port" prints 'open UDP port 7946' waggle_on 3 status
