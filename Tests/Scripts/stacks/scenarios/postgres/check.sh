# shellcheck shell=bash
# PostgreSQL keeps its rows through updates, a kill, a new deploy, a reboot of its pinned home, and an interrupted move.
declare work waggle
load "1 2 3" postgres
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1 --availability drain --dispatcher-heartbeat 1s
for n in 2 3; do check "node$n joins" on "$n" swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377; done
deploy shop

sql() { docker exec shop_db.1 psql -h /tmp -U postgres -Atc "$1"; }
rows=300000
# Each step adds a row, so an older copy of the data does not pass.
has_rows() {
    eventually "all rows are there $1" prints "^$rows$" sql 'select count(*) from orders'
    check "a row is added" sql 'insert into orders values (0)'
    rows=$((rows + 1))
}
eventually "the table is filled" sql "create table orders as select generate_series(1, $rows)"
home=$(docker service ps --format '{{.Node}}' shop_db | tr -dc 0-9)
other=$((5 - home))
check "the home is the fuller node" docker service create -d --no-resolve-image --name load --replicas 3 \
    --constraint "node.hostname==node$home" --stop-signal KILL postgres sleep 9999

for round in $(seq 20); do
    check "update $round" docker service update -q --no-resolve-image --env-add "ROUND=$round" shop_db
    has_rows "after update $round"
done
check "the database is killed" on "$home" kill "$(on "$home" ps -qf name=shop_db)"
has_rows "after a kill"
check "the stack is removed" docker stack rm --detach=false shop
eventually "its network is gone" not docker network inspect shop_default
deploy shop
has_rows "after a new deploy"

check "the home is pinned" docker service update -d --label-add waggle.volumes=pinned shop_db
# Without live-restore, a dockerd that starts again ends all containers, as a reboot does.
kill_daemon "$home"
echo kill >> "$work/$home/orders"
eventually "the task waits for its home" prints "shop_data.*node$home" docker service ps --no-trunc --format '{{.Error}}' shop_db
echo start >> "$work/$home/orders"
start_daemon "$home"
has_rows "after a reboot"

check "the network is slow" tc qdisc add dev "port$other" root tbf rate 20mbit burst 64k latency 50ms
WAGGLE_SOCKET=$work/1/waggle.sock "$waggle" volume move shop_db.1 "node$other" &> "$work/move" &
mover=$!
eventually "the copy has begun" grep copying "$work/move"
kill_daemon "$other"
check "the move fails" not wait "$mover"
has_rows "after an interrupted move"
tc qdisc delete dev "port$other" root
start_daemon "$other"
eventually "the move is repeated" waggle_on 1 volume move shop_db.1 "node$other"
has_rows "after the move"
check "the database has moved" prints shop_db on "$other" ps
