# shellcheck shell=bash
# A worker 800 ms away, a manager whose disk syncs in 3 s, and a manager that is paused: no node is down for it.
# Then three managers in two regions, also with loss and with slow disks.
declare work
declare -a daemons

# shellcheck source=links.sh
source links.sh
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
check "node2 joins" on 2 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377

clang -shared -fPIC -o "$work/slow.so" slow.c
restart_manager() { kill_daemon "${1:-1}" && LD_PRELOAD=$work/slow.so SLOW_FILE=$work/slow start_daemon "${1:-1}"; }
are_ready() { prints '^Ready Ready$' eval "docker node ls --format '{{.Status}}' | xargs"; }
task() { docker service ps -q web | xargs; }
is_unharmed() {
    eventually "$1: both nodes are ready" are_ready
    check "no node was down" not grep 'node is down' "$work/1/log"
    check "the task is the same" prints "^$first\$" task
    eventually "and answers on the manager" prints '^hello$' get http://192.0.2.1:8080/
}
create_config() { echo text | timeout 30 docker config create "$1" -; }

restart_manager
eventually "a service is created on the worker" docker service create -d --no-resolve-image --name web -p 8080:80 \
    --constraint node.role==worker --stop-signal KILL box:1 sh -c 'echo hello | tee /index.html; httpd -f -h /'
eventually "it answers" prints '^hello$' get http://192.0.2.1:8080/
first=$(task)

check "a network is created" docker network create -d overlay shop
create_on_shop client --constraint node.hostname==node1
create_on_shop db --constraint node.hostname==node2
eventually "the database has an address" answers db 1
kill -STOP "${daemons[2]}"
eventually "gossip gives up on a stalled daemon" grep 'member died.*node2' "$work/1/log"
check "its database keeps its name" answers db 1
check "and answers" prints '^hello$' docker exec client.1 busybox timeout 3 busybox wget -qO- http://db/
kill -CONT "${daemons[2]}"
eventually "the node is a member again" prints joined eval "grep -E 'member (joined|died).*node2' $work/1/log | tail -1"

touch "$work/slow"
for name in one two three; do check "with a slow disk, the config $name is created" create_config "$name"; done
eventually "the log has the slow syncs" grep 'disk was slow to sync' "$work/1/log"
eventually "the slow disk is a problem" prints 'more than a second to sync' eval 'waggle_on 1 status || true'
check "the manager has led all the time" not grep 'no longer the leader' "$work/1/log"
rm "$work/slow"
check "with a fast disk, another config is created" create_config four
eventually "and the problem is over" not prints 'more than a second to sync' eval 'waggle_on 1 status || true'
is_unharmed "after the slow disk"

# The pause is longer than the 15 s after which a node is down.
kill -STOP "${daemons[1]}"
sleep 20
kill -CONT "${daemons[1]}"
# No event shows that the leader has not called a node down, so it gets time to do so.
sleep 3
is_unharmed "after a pause"

delay 2 400 80
eventually "a connection to the worker takes over 0.6 s" prints '^(0\.[6-9]|1\.)' \
    get -m 9 -o /dev/null -w '%{time_connect}' http://192.0.2.2:8080/
restart_manager
eventually "a distant worker finds its restarted manager" prints hello timeout 20 docker service logs web
is_unharmed "800 ms away"
check "the doctor finds no fault there" is_healthy 1
check "and the log has no advice about firewalls" not grep 'open the UDP port' "$work"/?/log

kill_daemon 2
eventually "a dead worker is down, and the log says why" grep 'node is down.*no heartbeat for 15 s' "$work/1/log"
eventually "now its database has no address" answers db 0
start_daemon 2
eventually "it returns" are_ready

# shellcheck source=regions.sh
[ -n "${SHORT:-}" ] || source regions.sh
