# shellcheck shell=bash
# `waggle deploy` and `waggle project` run, delete and open no more than Compose; node3 is another swarm.
# Each part has its own project; PARTS chooses some.
# shellcheck disable=SC2016 # Containers expand their variables.
declare root waggle work
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
check "node2 joins" on 2 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377
check "node3 has its own" on 3 swarm init --advertise-addr 192.0.2.3
eventually "both have described themselves" prints '^2$' sh -c 'docker node inspect node1 node2 | grep -c NanoCPUs'

box="image: 'box:1', stop_signal: SIGKILL"
project() { mkdir -p "$work/$1/files" && cd "$work/$1" && cat > compose.yaml || exit; }
told() { "$@" 2>&1 < /dev/null | tee "$work/said"; }
said() { check "it says '$1'" prints "$1" cat "$work/said"; }
up() { told waggle_on 1 deploy "$@"; }
down() { told waggle_on 1 project down "$@"; }
move() { check "$1 moves to $2" told waggle_on 1 volume move "$@"; }
# Adds a row, and expects all of them: rows CONTAINER ROW ALL
rows() { check "$1 has the rows $3" prints "^$3$" docker exec "$1" sh -c "echo -n $2 >> /data/rows; cat /data/rows"; }
advice() { grep -oP "(?<=')$1[^']*(?=')" "$work/said" | tail -n 1; }
is_well() { eventually "the doctor finds nothing" prints 'No faults' waggle_on 1 doctor; }

ports() {
    project ports <<< "services: {web: {$box, command: busybox httpd -f -h /etc, ports: ['8002:80', '0.0.0.0:8003:80']}}"
    probe() {
        eventually "$1: the port answers on its machine" at 1 curl --noproxy '*' -fsS -m 3 127.0.0.1:8002/hostname
        eventually "and one for all addresses outside" get 192.0.2.1:8003/hostname
        for n in 1 2; do check "the first is closed on node$n" not get "192.0.2.$n:8002/hostname"; done
    }
    check "Compose runs it" docker compose up -d
    probe Compose
    check "Compose ends" docker compose down
    check "it is deployed" up
    said 'published on 127.0.0.1, by the engine'
    probe Waggle
    check "it is removed" down
}

# The commands find their daemon at its usual path here.
shell() { told env "$@"; }
endpoints() {
    project hosts <<< "{services: {db: {$box, command: sleep 9999, volumes: ['data:/data']}}, volumes: {data: }}"
    mkdir -p /run/waggle
    check "without a daemon, a deploy names the way" refuses 'From CI' shell "DOCKER_HOST=unix://$work/3/waggle.sock" "$waggle" deploy
    ln -s "$work/1/waggle.sock" /run/waggle/waggle.sock
    check "a deploy reaches this node" shell "$waggle" deploy
    rows hosts-db-1 a a
    for host in 3/waggle.sock 3/engine/engine.sock nothing; do
        for verb in deploy 'deploy --plan' 'project stop' 'project down -vy'; do
            read -ra words <<< "$verb"
            check "$verb is refused beside $host" refuses 'DOCKER_HOST=.*nothing was changed.*From CI' \
                shell "DOCKER_HOST=unix://$work/$host" "$waggle" "${words[@]}"
        done
    done
    docker context create other --docker "host=unix://$work/3/waggle.sock" &> /dev/null
    check "and beside a context" refuses 'the context other' shell -u DOCKER_HOST DOCKER_CONTEXT=other "$waggle" project down -vy
    cp -r "$work/contexts" files && echo '{"currentContext": "other"}' > files/config.json
    check "or the current one" refuses 'the context other' shell -u DOCKER_HOST DOCKER_CONFIG=files "$waggle" project down -p hosts -vy
    rows hosts-db-1 b ab
    socat "UNIX-LISTEN:$work/forwarded.sock,fork" "UNIX:$work/1/engine/engine.sock" &
    eventually "a socket is forwarded" test -S "$work/forwarded.sock"
    for host in 2/waggle.sock 1/engine/engine.sock forwarded.sock; do
        check "$host is this swarm" shell "DOCKER_HOST=unix://$work/$host" "$waggle" project start
    done
    kill $!
    check "without a setting, nothing is asked" shell -u DOCKER_HOST PATH=/nothing "$waggle" project start -p hosts
    check "nor for --print" shell "DOCKER_HOST=unix://$work/nothing" "$waggle" deploy --print
    check "nor with --socket" shell "DOCKER_HOST=unix://$work/nothing" "$waggle" project down -vy --socket "$work/1/waggle.sock"
    rm /run/waggle/waggle.sock
}

resets() {
    project reset <<< "{services: {db: {$box, command: sleep 9999, volumes: ['data:/data', 'logs:/logs']}}, volumes: {data: , logs: }}"
    check "it is deployed" up
    rows reset-db-1 a a
    check "it has a log" docker exec reset-db-1 sh -c 'echo kept > /logs/file'
    move reset_db.1 node2
    rows reset-db-1 b ab
    check "it is removed" down
    check "the outdated copy is deleted at once" docker volume rm reset_data
    check "the next deploy works" up
    said 'reset_data still has its data on node2'
    rows reset-db-1 c abc

    move reset_db.1 node1
    move reset_db.1 node2
    check "it is removed" down
    check "the home's copy is deleted at once" on 2 volume rm reset_data
    kill_daemon 2
    start_daemon 2
    eventually "its node is back" prints 'node2.*Ready' docker node ls
    eventually "a plan knows of it" prints 'begins anew' eval 'up --plan; true'
    check "and changes nothing" prints '^abc$' docker run --rm -l waggle.volumes=anywhere -v reset_data:/data box:1 cat /data/rows
    check "the next deploy works" up
    aside=$(advice 'docker volume rm')
    rows reset-db-1 d d
    check "the other volume has its data" prints kept docker exec reset-db-1 cat /logs/file
    check "the outdated copy was set aside" prints '^abc$' docker run --rm -v "${aside##* }:/data" box:1 cat /data/rows
    check "and can be deleted as it says" eval "$aside"
    is_well

    move reset_db.1 node1
    check "it is removed" down
    check "Compose deletes its volumes" docker compose down -v
    check "the next deploy works" up
    rows reset-db-1 e e
    check "and the one after it" up
    check "says nothing of it" not grep 'note: the volume' "$work/said"
    rows reset-db-1 f ef

    check "it is removed" down
    check "a volume vanishes" docker -H "unix://$work/1/engine/engine.sock" volume rm reset_data
    check "the deploy does not wait" up --detach
    eventually "its task is held back" prints 'it was removed' docker service ps --no-trunc reset_db
    check "it is removed" down -vy
}

way_back() {
    project shop <<< "{services: {db: {$box, command: sleep 9999, volumes: ['data:/data']}}, volumes: {data: }}"
    check "it is deployed" up
    all=
    for node in node2 node1 node2; do
        rows shop-db-1 x "${all}x"
        all+=x
        move shop_db.1 "$node"
    done
    rows shop-db-1 y xxxy
    # shellcheck disable=SC2317 # The guide's lines call it.
    waggle() { waggle_on 1 "$@"; }
    lines=$(sed -n '/^## Go back to Compose/,/^## /s/^    //p' "$root/docs/guides/volumes.md")
    check "the guide's way back works" told eval "${lines//$'\n'/$'\n'' [ $? = 0 ] && '}"
    check "it says how to delete the outdated copy" eval "$(advice 'docker volume rm shop_data.replaced')"
    said 'docker volume rm shop_data.replaced'
    rows shop-db-1 z xxxyz
    check "Compose ends" docker compose down -v
}

# One-shots of each mode and exit status stay as they are through a move, a take-over and a restart.
one_shots() {
    shot() { echo "$1: {$box, profiles: [tools], restart: 'no', command: 'sh -c \"echo -n $1 >> /data/rows; exit $2\"', volumes: ['data:/data', './files:/files:ro']${3:+, deploy: {mode: $3\}}}"; }
    project tools-1 << END
name: tools
services:
  db: {$box, command: sleep 9999, volumes: ['data:/data']}
  $(shot a 0)
  $(shot b 1)
  $(shot c 0 replicated-job)
  $(shot d 1 replicated-job)
  $(shot e 0 global)
  seed: {$box, command: 'sh -c "echo -n s >> /data/rows"', volumes: ['data:/data', './files:/files:ro']}
volumes: {data: }
END
    check "it is deployed" up
    for name in a c e; do check "$name runs" up "$name"; done
    for name in b d; do check "$name fails" refuses "$name failed" up "$name"; done
    rows tools-db-1 1 sacebd1
    move tools_db.1 node2
    check "a restart succeeds" told waggle_on 1 project restart -p tools
    said "b has failed or was stopped"
    rows tools-db-1 2 sacebd12
    check "a one-shot needs its data here" refuses 'waggle volume move' up a
    check "the advice is followed" eval "waggle_on 1 $(advice 'waggle volume move' | cut -d' ' -f2-)"
    check "it runs" up a

    check "node2 is promoted" docker node promote node2
    eventually "and votes" prints Reachable docker node ls
    cp -r "$work/tools-1" "$work/tools-2" && cd "$work/tools-2" || exit
    check "node2 takes over" told waggle_on 2 deploy --take-over
    said 'tools_db +running +node2'
    rows tools-db-1 3 sacebd12as3
    check "they are stopped" waggle_on 2 project stop
    check "and started" waggle_on 2 project start
    rm -r "$work/tools-1"
    for name in a c e; do check "$name runs in the new folder if it is named" waggle_on 2 project start "$name"; done
    rows tools-db-1 4 sacebd12as3ace4
    check "it is removed" told waggle_on 2 project down -vy
    said 'tools_data on node2 stays, since the service . mounts it'
}

failures=0
for part in ${PARTS:-ports endpoints resets way_back one_shots}; do ("$part") || failures=$((failures + 1)); done
[ "$failures" -eq 0 ]
