# shellcheck shell=bash
# A replica keeps its address, and Compose's name for it works in DNS, filters, bodies and signals.
# shellcheck disable=SC2016 # Containers and eval expand their variables.
declare root work

up() { waggle_on 1 deploy "$@" 2>&1 | tee "$work/said"; }
said() { check "it says '$1'" prints "$1" cat "$work/said"; }
inside() { docker exec shop-web-1 busybox "$@"; }
address() { docker inspect -f '{{.NetworkSettings.Networks.shop_default.IPAddress}}' "$1"; }
resolves() { [ "$(inside nslookup -type=a "$1." | sed -n 's/^Address: \([0-9.]*\)$/\1/p')" = "$2" ]; }
tasks() { docker stack ps -qf desired-state=running "$1" | sort; }
nodes() { docker service ps -f desired-state=running --format '{{.Node}}' "$1" | sort -u | xargs; }

ATTACHABLE=false check "the project is deployed" up
check "its network is in 172.16.0.0/12" prints '^172\.16\.1' address shop-app-1
for n in 1 2 3; do
    eventually "shop-app-$n is that replica" resolves "shop-app-$n" "$(address "shop-app-$n")"
    check "also in reverse" prints "name = shop-app-$n.shop_default" inside nslookup "$(address "shop-app-$n")"
done
check "a port on ::1 is shown so" prints '::1.*:8004' docker compose port web 80

for n in 1 2; do
    name=$([ "$n" = 1 ] && echo shop-web-1 || echo mydb)
    check "a signal reaches node$n" docker kill -s HUP "$name"
    eventually "and its program" prints reloaded docker logs "$name"
    for signal in KILL 9 TERM sigterm 15; do check "$signal is refused" refuses 'waggle project stop' docker kill -s "$signal" "$name"; done
done
check "Compose sends one too" docker compose kill -s HUP app
eventually "to each replica" prints '^3$' eval 'docker compose logs app | grep -c reloaded'
check "a worker refuses it" refuses 'on a manager' on 2 kill -s HUP mydb
before=$(address mydb)
old=$(on 2 ps -qf name=shop_db)
check "a task crashes" docker kill -s USR2 mydb
eventually "and starts again in its container" prints '^2$' eval "on 2 logs $old | grep -c started"
eventually "at its address" inside wget -qO- "http://$before/hostname"

starts() { grep -c 'started$' "$work/$1.logs"; }
followers=()
for release in compose2 conda; do
    "$root/.build-tools/$release/bin/docker-compose" logs -f &> "$work/$release.logs" < /dev/null &
    followers+=($!)
    eventually "$release follows the logs" prints '^6$' starts "$release"
done
"$root/.build-tools/compose2/bin/docker-compose" stats --format '{{.Name}} {{.MemUsage}}' &> "$work/stats" < /dev/null &
followers+=($!)
before=$(address mydb)
check "the project restarts" waggle_on 1 project restart
check "at the same addresses" test "$(address mydb)" = "$before"
for release in compose2 conda; do eventually "$release follows the new tasks' logs" prints '^11$' starts "$release"; done
eventually "and their use of memory" prints "shop_db.* [1-9].*iB /" tail -n 7 "$work/stats"
kill "${followers[@]}"

for filter in name=mydb 'name=^/?my.b$' label=com.docker.compose.service=db; do
    check "$filter finds the container on its node, once" test "$(on 2 ps -aqf "$filter")" = "$(on 2 ps -qf name=shop_db)"
    check "and from the manager" prints '^db$' docker exec "$(docker ps -aqf "$filter")" hostname
done
check "a name that both match is listed once" test "$(docker ps -qf name=web)" = "$(docker ps -qf name=shop_web)"
check "each replica is listed once" prints '^3$' eval 'docker ps -qf name=app | wc -l'
check "networks have the project's label" prints '^shop_default shop_open$' \
    eval 'docker network ls --format "{{.Name}}" -f label=com.docker.compose.project=shop | xargs'
check "a worker knows the name" on 2 exec mydb sh -c 'echo row > /data/rows'
check "--volumes-from works on the task's node" prints '^row$' on 2 run --rm --volumes-from mydb:ro box:1 cat /data/rows
check "also on a manager" docker run --rm --volumes-from shop-web-1 box:1 busybox ls /files
check "and names that node elsewhere" refuses 'mydb is on node2' docker run --rm --volumes-from mydb box:1 sleep 0
check "also on a worker" refuses 'shop-web-1 is on node1' on 2 run --rm --volumes-from shop-web-1 box:1 sleep 0
check "--network container: knows the name" prints '^web$' docker run --rm --network container:shop-web-1 box:1 busybox wget -qO- 127.0.0.1/hostname
check "a one-off command is sent to exec" refuses "'docker compose exec'" docker compose run --rm --no-deps db sleep 0

for n in 1 2; do
    check "a network stays closed on node$n" refuses "docker compose run .*'attachable: true'" on "$n" run --rm --network shop_open box:1 sleep 0
done
before=$(tasks shop)
check "the key is added" up
said 'attachable: shop_open exists without it.*waggle project down'
check "which replaces no task" test "$(tasks shop)" = "$before"
check "the advice is followed" waggle_on 1 project down
check "and the project deployed" up
check "a container joins" on 2 run --rm --network shop_open box:1 busybox wget -qO- http://app/hostname
for n in 1 2; do check "Compose starts no second writer on node$n" refuses 'deployed' on "$n" compose up -d; done

SCALE=1 check "the service is scaled down" up
eventually "a single replica's name is its virtual IP" resolves shop-app-1 "$(inside nslookup -type=a app. | sed -n 's/^Address: \([0-9.]*\)$/\1/p')"
first=$(address shop-app-1)
check "and up again" docker service scale -d shop_app=2
eventually "which needs no new task for the name" resolves shop-app-1 "$first"

check "shared namespaces are refused" not up -f shared.yaml
said "torrent: network_mode: .*move torrent and vpn together into a project of their own"
said "exporter: pid: .*a project of its own for 'docker compose'; other services reach it at this node's address"
check "the advice is followed" docker compose -f shared.yaml up -d
eventually "the client answers through its VPN's interface" docker exec shop-app-1 busybox wget -qO- http://vpn/hostname
eventually "the exporter sees the machine's processes" prints "^$(cat /proc/1/comm)$" inside wget -qO- http://192.0.2.1:9100/comm
check "they are removed" docker compose -f shared.yaml down

BRIDGE=$(docker network inspect -f '{{(index .IPAM.Config 0).Subnet}}' bridge | sed 's,\.0/.*,.1,')
export BRIDGE
check "an earlier release has spread a service" eval 'waggle_on 1 deploy --print -f near.yaml | sed "s/waggle.project.near/waggle.project.other/" |
    docker stack deploy --resolve-image never --detach=true -c - near'
eventually "over both nodes" prints '^node1 node2$' nodes near_client
before=$(tasks near)
check "an unchanged deploy" up -f near.yaml
check "replaces no task" test "$(tasks near)" = "$before"
said "client: .*the engine's bridge.*it moves here with its next change"
VERSION=2 check "a change" up -f near.yaml
said 'client stays on this node: its key environment has'
said 'placed: .*name an address that all its nodes reach'
check "brings only that service here" test "$(nodes near_client), $(nodes near_free), $(nodes near_placed)" = "node1, node1 node2, node2"
