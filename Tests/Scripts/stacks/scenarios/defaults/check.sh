# shellcheck shell=bash
# With no setting changed, tasks find what they have written, a rollback works, and logs have a limit.
declare work
engine() { docker -H "unix://$work/$1/engine/engine.sock" "${@:2}"; }
# A value of a service's running container: shown NODE SERVICE FORMAT
shown() { engine "$1" inspect -f "$3" "$(engine "$1" ps -qf "name=$2")"; }
crash() { kill -KILL "$(shown "$1" "$2" '{{.State.Pid}}')"; }
running() { engine "$1" ps --format '{{.Names}}' | sed -n 's/^shop_\([a-z]*\).*/\1/p' | sort | xargs; }
reason() { docker service ps --no-trunc --format '{{.Error}}' "$1"; }

check "a new swarm pins by default" prints '^pinned$' waggle_on 1 volume default
for n in 1 2; do
    engine "$n" export "$(engine "$n" create box:1 sh)" | engine "$n" import -c 'VOLUME /data' - declared:1 > /dev/null
done
check "node1 is paused" docker node update --availability pause node1
deploy shop
# docker stack deploy drops the warnings about a service that it creates.
check "a new folder gets the label's name" prints "logs is on a node's own disk.*=anywhere" \
    sh -c 'docker service create -d --no-resolve-image --name logs --replicas 0 --mount type=bind,src=/logs,dst=/logs box:1 2>&1'
update() { docker service update -d "$@" logs 2>&1; }
check "so does one that an update adds" prints "/more is on a node's own disk" update --mount-add type=bind,src=/more,dst=/more
check "another update is quiet" not prints "own disk" update --env-add A=1
eventually "all tasks run on node2" prints '^cache db declared files media reader uploads$' running 2
check "node1 is active" docker node update --availability active node1
for name in db declared; do eventually "$name writes" docker exec "shop_$name.1" sh -c 'echo row > /data/rows'; done
check "a log is rotated" prints 'max-file:5 max-size:20m' shown 2 shop_db '{{.HostConfig.LogConfig}}'
check "a service's own limit stands" prints '\[max-size:1m\]' shown 2 shop_files '{{.HostConfig.LogConfig}}'

check "a task with its image's volume crashes" crash 2 shop_declared
eventually "the next one has that volume" prints row docker exec shop_declared.1 cat /data/rows
check "a folder's task is updated" docker service update -q --force --update-monitor 100ms --no-resolve-image shop_uploads
check "it has stayed with its folder" prints uploads running 2

check "node2 is drained" docker node update --availability drain node2
eventually "only tasks without data there move" prints '^cache declared files media$' running 1
eventually "the database names its node, its data and the ways out" \
    prints 'volume shop_data on node2: it is drained.*waggle volume move shop_db.1.*waggle.volumes=failover' reason shop_db
eventually "so does the task with a folder" prints "$DISK/uploads on node2: .*--no-copy" reason shop_uploads
eventually "the reader waits too" prints 'shop_data on node2' reason shop_reader
check "node2 is active" docker node update --availability active node2
eventually "the database has its rows" prints row docker exec shop_db.1 cat /data/rows
check "the earlier default is chosen" waggle_on 1 volume default failover
check "node2 is drained" docker node update --availability drain node2
eventually "all tasks move" prints '^cache db declared files media reader uploads$' running 1
check "the stack is removed" docker stack rm shop

release() { docker service update -d --no-resolve-image --args "$@" site; }
state() { docker service inspect -f '{{.UpdateStatus.State}} {{.Spec.TaskTemplate.ContainerSpec.Args}}' site; }
check "a service runs" docker service create -q --update-monitor 1s --no-resolve-image --stop-signal KILL --name site box:1 sleep 9999
for status in 1 2; do
    check "a broken release follows" release "sh -c 'exit $status'"
    eventually "its update pauses" prints '^paused' state
done
check "it is rolled back" docker service rollback -d site
eventually "the version that has worked runs" prints '^rollback_completed \[sleep 9999\]' state
check "a release rolls back by itself" release "sh -c 'exit 3'" --update-failure-action rollback
eventually "the doctor lists that" refuses 'site.* rolled back' waggle_on 1 doctor
check "the advice is followed" docker service update -d --no-resolve-image site
eventually "the problem has ended" finds_none 1 'rolled back'

RESTART=always check "a project is deployed" waggle_on 1 deploy
check "its memory stays out of swap" prints '^67108864 67108864$' shown 1 app_web '{{.HostConfig.Memory}} {{.HostConfig.MemorySwap}}'
first=$(shown 1 app_web '{{.Id}} {{.State.Pid}}')
rm -r /run/app
check "it crashes after its folder is gone" crash 1 app_web
eventually "its container starts with a new folder" docker exec app-web-1 sh -c 'echo > /sockets/new'
second=$(shown 1 app_web '{{.Id}} {{.State.Pid}}')
check "that is the same container" test "${first% *}" = "${second% *}"
RESTART=no check "a deploy names a service that no longer restarts" prints 'web no longer restarts' eval 'waggle_on 1 deploy 2>&1'
check "it has replaced no task" prints "^$second$" shown 1 app_web '{{.Id}} {{.State.Pid}}'

check "a command gets a harmless signal" docker kill -s USR1 app-restore-1
eventually "it completes" prints ^Complete docker service ps --format '{{.CurrentState}}' app_restore
RESTART=no check "a command without restart fails" refuses 'exit \(1\)' waggle_on 1 deploy broken
check "the project is started" waggle_on 1 project start -p app
for name in restore broken; do check "$name has run once" test "$(docker logs "app-$name-1")" = run; done
