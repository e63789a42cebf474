# shellcheck shell=bash
# node1 and node3 are managers in one region. The manager node4 and the worker node2 are 400 ms from them, and 800 ms apart.
declare work
declare -a daemons

all_ready() { prints '^Ready Ready Ready Ready$' eval "on ${1:-1} node ls --format '{{.Status}}' | xargs"; }
# shellcheck disable=SC2120
leader() { on "${1:-1}" node ls --format '{{.Hostname}} {{.ManagerStatus}}' | sed -n 's/^node\(.\) Leader/\1/p' | grep .; }
tasks() { docker service ps -q g | sort | xargs; }
# The lines of all logs about nodes that are not ready, and about leaders.
verdicts() { cat "$work"/?/log | grep -E 'node is (down|disconnected)|the leader' | sort; }
write() { echo text | timeout 60 docker -H "unix://$work/$1/waggle.sock" config create "$2" -; }

# Watches the swarm for 40 s while a user writes through each manager: stays WHAT
stays() {
    local before n watcher
    eventually "$1: all nodes are ready" all_ready
    eventually "and all tasks are in the answer" answers tasks.g 4
    before=$(verdicts)
    departures 40 4 1 2 3 4 > "$work/departures" &
    watcher=$!
    for n in 1 3 4; do check "a change through node$n is stored" write "$n" "config$n-$SECONDS"; done
    check "the doctor finds no other fault" is_healthy 4
    check "exec works" prints '^hello$' on 4 exec "$(docker service ps -q g -f node=node2)" cat /index.html
    wait "$watcher"
    check "no task has left an answer" prints '^0$' cat "$work/departures"
    check "no node's state and no leader has changed" diff <(echo "$before") <(verdicts)
    check "no manager is unreachable" not prints Unreachable docker node ls
    check "no task was replaced" prints "^$global\$" tasks
}

# Sets `old` to the leader, and `other` to another manager. After a slow disk or a cut, one may be handing over.
choose_managers() {
    eventually "a manager leads" leader
    old=$(grep -x '[0-9]' "$work/output") other=1
    [ "$old" != 1 ] || other=3
}

# Kills the leader's daemon and starts it again: changes_leader WHAT
changes_leader() {
    choose_managers
    restart_manager "$old"
    check "$1: a change right after the leader's restart is stored" write "$other" "restart-$SECONDS"
    eventually "all nodes are ready again" all_ready
    check "no task was replaced" prints "^$global\$" tasks
}

delay 2 200 40
delay 4 200 40
for n in 3 4; do
    restart_manager "$n"
    check "node$n joins as a manager" prints 'as a manager' on "$n" swarm join --token "$(docker swarm join-token -q manager)" 192.0.2.1:2377
done
create_on_shop g --mode global
eventually "each node has a task" answers tasks.g 4
global=$(tasks)
stays "in two regions"
changes_leader "in two regions"

# Between two nodes, that is 300 ms and 5 % each way.
for n in 1 2 3 4; do delay "$n" 75 15 2.5; done
stays "with loss"
changes_leader "with loss"
eventually "all nodes are ready" all_ready
touch "$work/slow"
stays "with loss and slow disks"
before=$(verdicts)
for n in 1 2 3; do create_on_shop "busy$n" --mode global; done
for n in 1 2 3; do eventually "each node has stored and started its task of busy$n" answers "busy$n" 4; done
check "and none has missed its heartbeats for that" diff <(echo "$before") <(verdicts)
check "these services are removed" docker service rm busy1 busy2 busy3
changes_leader "with loss and slow disks"

choose_managers
begun=$SECONDS
delay "$old" 75 15 100
eventually "a leader that is cut off is replaced" not prints "^$old\$|^\$" eval "leader $other || true"
check "within 30 s" test $((SECONDS - begun)) -le 30
delay "$old" 75 15 2.5
rm "$work/slow"
eventually "it returns" all_ready

choose_managers
downs=$(grep -c 'node is down' "$work/$old/log" || true)
kill -STOP "${daemons[old]}"
check "while the leader is paused, a change is stored" write "$other" paused
sleep 20
kill -CONT "${daemons[old]}"
eventually "afterwards all nodes are ready" all_ready "$old"
check "and it has called no node down" test "$(grep -c 'node is down' "$work/$old/log" || true)" = "$downs"
