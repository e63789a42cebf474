# shellcheck shell=bash
# A project that 0.2.0 has deployed loses no row, request or task in the upgrade, and then takes the new commands.
# shellcheck disable=SC2016 # The task expands its variables.
declare current work

load '1 2 3' postgres
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
check "node2 joins" on 2 swarm join --token "$(docker swarm join-token -q manager)" 192.0.2.1:2377
check "node3 joins" on 3 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377
check "0.2.0 deploys the project" waggle_on 1 deploy

engine() { docker -H "unix://$work/$1/engine/engine.sock" "${@:2}"; }
containers() { for n in 1 2 3; do engine "$n" ps -qf name=shop_; done; }
# By the virtual IP, since only systemd keeps the resolver's sockets through a restart.
db=$(docker service inspect -f '{{(index .Endpoint.VirtualIPs 0).Addr}}' shop_db | cut -d/ -f1)
sql() { engine 1 exec "$(engine 1 ps -qf name=shop_web)" psql -h "$db" -U postgres -Atc "$1"; }
upgrade() {
    kill_daemon "$1"
    start_daemon "$1"
    eventually "the managers reach node$1" docker service update -d --label-add "upgraded=$1" --no-resolve-image spare
}
check "the table is created" sql 'create table t (n int)'
check "so is a service to write to" docker service create -d --name spare --replicas 0 --no-resolve-image box:1
before=$(containers)
while [ -e "$work" ] && [ ! -e "$work/end" ]; do
    sql 'insert into t values (1)' || echo lost
    for n in 1 2 3; do get "http://192.0.2.$n:8080/hostname" || echo lost; done
    sleep 0.1
done &> "$work/requests" &
client=$!

# shellcheck disable=SC2034
waggle=$current
upgrade 1
check "Compose lists the project" prints 'shop-db-1 .*healthy' docker compose ps
check "a stop names the older manager" refuses 'upgrade Waggle on node2' waggle_on 1 project stop
echo 'services: {a: {image: postgres, command: sleep 999, stop_signal: SIGKILL}}' > "$work/new.yaml"
check "a new project is deployed beside that manager" waggle_on 1 deploy -p new -f "$work/new.yaml"
label() { docker service update -d --no-resolve-image --label-add waggle.interfaces=own spare; }
check "a new label names it" refuses 'upgrade Waggle on node2' label
upgrade 2
eventually "until it has reported its version" label
check "a task with one interface starts" docker service create --name own -p 8081:80 --network shop_default -l waggle.interfaces=own \
    --constraint node.hostname==node1 --stop-signal KILL --no-resolve-image postgres sh -c 'exec httpd -f -h /etc -p "$(hostname -i):80"'
check "it answers through a node of 0.2.0" get http://192.0.2.3:8081/hostname
check "and reaches a task there" docker exec own.1 pg_isready -h db
check "which reaches it too" docker exec shop_db.1 wget -qO- http://own/hostname
check "it is removed" docker service rm own
eventually "a deletion names the older worker" refuses 'node3 .* too old' waggle_on 1 project down --volumes --yes
check "a one-off command works" prints '^[0-9]+$' docker compose run --rm --no-deps -T web psql -h db -U postgres -Atc 'select count(*) from t'
upgrade 3
check "the same file is deployed" waggle_on 1 deploy
touch "$work/end"
wait "$client"
check "no request was lost" not grep -B 2 lost "$work/requests"
check "no task was replaced" test "$before" = "$(containers)"
check "the project restarts" waggle_on 1 project restart
VERSION=2 check "a change is deployed" waggle_on 1 deploy
check "all rows are there" prints "^$(grep -c ^INSERT "$work/requests")$" sql 'select count(*) from t'
check "the volume is the project's own" prints 'shop_data on node3: deleted' waggle_on 1 project down --volumes --yes
