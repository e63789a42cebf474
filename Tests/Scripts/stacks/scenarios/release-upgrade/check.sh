# shellcheck shell=bash
# A project and a stack that 0.4.0 has deployed lose no row, request or task in the upgrade, and nothing of them runs again.
# Two nodes outside the swarm keep their join and their checked endpoints.
declare current work

load '1 2 3' postgres
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
check "node2 joins" on 2 swarm join --token "$(docker swarm join-token -q manager)" 192.0.2.1:2377
check "node3 joins" on 3 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377
BRIDGE=$(docker network inspect -f '{{(index .IPAM.Config 0).Subnet}}' bridge | sed 's,\.0/.*,.1,')
export BRIDGE
check "0.4.0 deploys the project" waggle_on 1 deploy
check "and runs a command once" waggle_on 1 deploy once
export FOLDER=$work/pages
mkdir "$FOLDER"
echo page > "$FOLDER/index.html"
deploy blog
eventually "its tasks run" prints '^1/1 1/1$' eval "docker stack services blog --format '{{.Replicas}}' | xargs"

for n in 4 5; do check "node$n joins a gossip cluster" waggle_on "$n" join 192.0.2.4; done
check "node4 has a listener" waggle_on 4 sandbox add probe --listen 127.0.0.1:5300 --network lab.test
for n in 1 2; do
    check "node5 checks port 808$((n - 1)) of node$n" waggle_on 5 endpoint add --network lab.test --name "api$n" --service api \
        --ip "192.0.2.$n" --check "http:808$((n - 1))/hostname" --check-interval 1
done
has_working_endpoint() { [ "$(at 4 dig +short -p 5300 @127.0.0.1 api)" = 192.0.2.1 ]; }
eventually "only the working endpoint is answered" has_working_endpoint

head -c 32 /dev/urandom | base64 > "$work/gossip.key"
check "node4 gets a key while it runs 0.4.0" waggle_on 4 keys add "$work/gossip.key"
eventually "node5's names are missing" not has_working_endpoint
check "node5 gets it too" waggle_on 5 keys add "$work/gossip.key"
PATIENCE=30 eventually "they are back within 30 s" has_working_endpoint

engine() { docker -H "unix://$work/$1/engine/engine.sock" "${@:2}"; }
containers() { for n in 1 2 3; do engine "$n" ps -f name=shop_ -f name=blog_ "$@" --format '{{.ID}} {{.State}}'; done; }
web() { engine 1 exec "$(engine 1 ps -qf name=shop_web)" "$@"; }
# By the virtual IPs, since only systemd keeps the resolver's sockets through a restart.
virtual_ip() { docker service inspect -f '{{(index .Endpoint.VirtualIPs 0).Addr}}' "$1" | cut -d/ -f1; }
db=$(virtual_ip shop_db) app=$(virtual_ip shop_app) pages=$(virtual_ip blog_pages)
notes() { docker exec "$(docker service ps -f desired-state=running --no-trunc --format '{{.Name}}.{{.ID}}' blog_notes)" "$@"; }
note=$(engine 3 ps -qf name=blog_notes)
sql() { web psql -h "$db" -U postgres -Atc "$1"; }
upgrade() {
    kill_daemon "$1"
    start_daemon "$1"
}
is_ready() { [ "$(docker node ls --format '{{.Status}} {{.ManagerStatus}}' | sort | xargs)" = "Ready Ready Leader Ready Reachable" ]; }
has_names() {
    for n in 1 2 3; do
        [ "$(web wget -qO- "http://shop-app-$n/hostname")" = "$(docker exec "shop-app-$n" hostname)" ] || return
    done
}

check "the stack writes to its volume" engine 3 exec "$note" sh -c 'echo note > /data/note'
running=$(containers) all=$(containers -a)
while [ -e "$work" ] && [ ! -e "$work/end" ]; do
    sql 'insert into t values (1)' || echo lost
    web wget -qO- "http://$app/hostname" || echo lost
    engine 3 exec "$note" busybox wget -qO- "http://$pages/" || echo lost
    for n in 1 2 3; do get "http://192.0.2.$n:8080/hostname" || echo lost; done
    sleep 0.1
done &> "$work/requests" &
client=$!

# shellcheck disable=SC2034
waggle=$current
for n in 1 2 3; do
    upgrade "$n"
    eventually "all nodes are ready" is_ready
    eventually "Compose lists the project" prints 'shop-db-1 .*healthy' docker compose ps
    check "the mixed swarm takes changes" docker config create "after-$n" compose.yaml
done
for n in 5 4; do
    upgrade "$n"
    eventually "the join and the checks are back" has_working_endpoint
done
eventually "the doctor finds no fault of the project or the stack" finds_none 1 'shop_|blog_'
check "the upgrade has started and stopped nothing" diff <(echo "$all") <(containers -a)
check "the same file is deployed" waggle_on 1 deploy
deploy blog
touch "$work/end"
wait "$client"
check "no request was lost" not grep -B 2 lost "$work/requests"
check "no task was replaced" diff <(echo "$running") <(containers)
container=$(engine 1 ps -qf name=shop_web)
check "a container of 0.4.0 writes outside its volumes" web sh -c 'echo kept > /outside'
check "its service restarts" waggle_on 1 project restart web
check "it has that container and file" prints "^kept $container$" echo "$(web cat /outside) $(engine 1 ps -qf name=shop_web)"
VERSION=2 check "a change is deployed" waggle_on 1 deploy
eventually "each replica has its name" has_names
check "the project restarts" waggle_on 1 project restart
check "all rows are there" prints "^$(grep -c ^INSERT "$work/requests")$" sql 'select count(*) from t'
check "the command has run only once" prints '^1$' sql 'select count(*) from runs'
check "node3 may lose the stack's task" docker service update --quiet --update-monitor 1s --constraint-rm node.hostname==node3 --force blog_notes
check "the new task has the volume" prints '^note$' notes busybox cat /data/note
check "and reaches the folder over the clear network" prints '^page$' notes busybox wget -qO- http://pages/
check "which is still clear" not prints encrypted docker network inspect -f '{{json .Options}}' blog_default
