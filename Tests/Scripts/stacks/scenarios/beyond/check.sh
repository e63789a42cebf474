# shellcheck shell=bash
# The stack of docs/reference/labels.md: each label has its effect, with `web` on the other node.
declare root work

cp -r "$root/fixtures/compose/beyond" "$work/stack"
cd "$work/stack" || exit
mv compose.yml stack.yml
tasks() { docker service ps --no-trunc --format '{{.CurrentState}} {{.Error}}' "$1"; }
serves() { prints "$1" get "http://192.0.2.1:8080/${2:-}"; }
box=(--no-resolve-image --stop-signal KILL box:1 sleep 999)

deploy shop
eventually "web waits for db" prints '^Pending.*waiting for shop_db to' tasks shop_web
check "deploying starts no scheduled run" prints '^shop_report .* Europe/Berlin +- +- +20' waggle_on 1 jobs
eventually "web answers" serves 'first page'
check "migrate found db at its only attempt" prints '^Complete' tasks shop_migrate

eventually "the limited port answers on loopback" at 2 curl -fs 127.0.0.1:5432/hostname
check "also over IPv6" at 1 curl -fs '[::1]:5432/hostname'
for n in 1 2; do check "node$n refuses it elsewhere" refuses "connect" get "http://192.0.2.$n:5432/hostname"; done

check "a UDP port is published" docker service create -q --update-monitor 100ms --no-resolve-image --name echo \
    -p 7000:7/udp --stop-signal KILL box:1 sleep 9999
for n in 1 2; do
    # Twice, since the check of every minute finds it too.
    at 1 ip address add "2001:db8::$n/64" dev eth0 nodad
    check "it opens at a new IPv6 address" at 1 timeout 10 sh -c "until ss -lun | grep -F '::$n]:7000' | grep db8; do sleep 0.1; done"
done
check "it is removed" docker service rm echo

# Exec on any node
id=$(on 2 ps -q --no-trunc --filter name=shop_web)
for name in shop_web.1 "$(on 2 ps --format '{{.Names}}' --filter name=shop_web)" "${id:0:12}"; do
    check "exec reaches $name" prints '^first key' docker exec "$name" cat /www/key
done
at 1 nft 'table inet count { chain in { type filter hook input priority 0; tcp dport 2377 tcp flags == syn counter; }; }'
check "five execs run side by side, and five in a row" eval "seq 5 | xargs -P 5 -n 1 docker exec shop_web.1 busybox echo | sort | xargs | grep '1 2 3 4 5' &&
    seq 5 | xargs -n 1 docker exec shop_web.1 busybox echo | xargs | grep '1 2 3 4 5'"
check "their 40 requests share connections" prints 'packets [12]?[0-9] ' at 1 nft list table inet count
eventually "which close after use" eval "[ \$(at 2 ss -Htn dport = 2377 | wc -l) -eq 1 ]"
check "the task has its device" docker exec shop_web.1 sh -c 'test -c /dev/sensor && : < /dev/sensor'
check "the exit code arrives" test "$(docker exec shop_web.1 sh -c 'exit 7' || echo $?)" = 7
check "stdin arrives, and its end" prints '^3000000$' eval 'head -c 3000000 /dev/zero | docker exec -i shop_web.1 busybox wc -c'
check "a terminal has its size" prints '33 99' script -qec 'stty rows 33 cols 99; docker exec -it shop_web.1 sh -c "sleep 1; busybox stty size"' /dev/null
head -c 30000000 /dev/urandom > large
check "a file is copied there and back" eval 'docker cp large shop_web.1:/large && docker cp shop_web.1:/large copy && cmp large copy'
check "top answers" prints httpd docker top shop_web.1
check "inspect has its address" prints '^10\.' docker inspect -f '{{.NetworkSettings.Networks.shop_default.IPAddress}}' shop_web.1
check "logs answer" eval 'docker exec shop_web.1 sh -c "echo hello > /proc/1/fd/1" && prints hello docker logs shop_web.1'
check "both sides have logged it" eval "grep 'request for a task.*shop_web' $work/1/log && grep 'request of a manager.*manager=node1' $work/2/log"
check "other commands stay local" refuses 'No such container' docker kill shop_web.1
check "a worker finds its own task" prints '^first key' on 2 exec shop_web.1 cat /www/key
check "a task starts on the manager" docker service create -q --update-monitor 100ms --no-resolve-image --name near \
    --constraint node.role==manager --stop-signal KILL box:1 sleep 9999
check "which the manager reaches" docker exec near.1 busybox true
check "a worker cannot ask" refuses 'No such container' on 2 exec near.1 busybox true
check "that service is removed" docker service rm near
check "a local container of that name wins" eval 'docker run -d --name shop_web.1 --hostname local --stop-signal KILL box:1 sleep 99 &&
    prints ^local$ docker exec shop_web.1 hostname && docker rm -f shop_web.1'

# Configs and secrets
deploy shop
check "equal content restarts nothing" eval "sleep 1; [ $id = \"\$(on 2 ps -q --no-trunc --filter name=shop_web)\" ]"
echo 'second page' > page.txt
echo 'second key' > key.txt
deploy shop
eventually "the new config is served" serves 'second page'
check "and the new secret" serves 'second key' key
check "no revision is visible" not prints revision eval 'docker config ls; docker secret ls; docker config inspect shop_page; docker service inspect shop_web'
eventually "the update completes" prints completed docker service inspect -f '{{.UpdateStatus.State}}' shop_web
check "one rollback" docker service rollback -d shop_web
eventually "restores the content" serves 'first page'
check "a config in use stays" refuses 'in use by the following service: shop_web' docker config rm shop_page

# Mistakes
for label in 'waggle.schedule=61 * * * *' waggle.after=wrong waggle.publish.81=127.0.0.1 waggle.publsh.80=127.0.0.1 \
    waggle.publish.8081=localhost waggle.devices=sda; do
    check "$label is refused" refuses 'for example' docker service create -d --name wrong --mode replicated-job -p 8081:80 -l "$label" "${box[@]}"
done
check "an unknown label gets a warning" prints 'the nearest is waggle.after' eval \
    "docker service create -d --name disk -l waggle.afetr=db -l waggle.devices=/dev/null ${box[*]} 2>&1"
eventually "a device that no node allows keeps the task pending" prints 'engine.devices does not allow' tasks disk

check "node2 is paused" docker node update --availability pause node2
check "four tasks start on node1" docker service create -q --update-monitor 100ms --name even --replicas 4 "${box[@]}"
check "node2 is active" docker node update --availability active node2
check "they are rebalanced" prints '^even\.[0-9]+: node. -> node.$' waggle_on 1 rebalance even
eventually "two run on node2" eval "[ \$(on 2 ps -q --filter name=even | wc -l) -eq 2 ]"

eventually "the scheduled job has run" prints '^shop_report .*Z +complete +20' waggle_on 1 jobs
check "the stack is removed" docker stack rm --detach=true shop
check "with its configs and secrets" test -z "$(docker config ls -q; docker secret ls -q)"
