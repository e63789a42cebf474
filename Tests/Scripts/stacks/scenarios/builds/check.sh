# shellcheck shell=bash
# Local builds reach every node: node1 has dockerd's older store, node2 containerd's, and node3 podman.
declare work

cat > "$work/registry.yml" << END
{version: 0.1, log: {level: error}, storage: {filesystem: {rootdirectory: $work/registry}}, http: {addr: ":5000"}}
END
timeout 20m docker-registry serve "$work/registry.yml" &> "$work/registry.log" &
registry=$!
trap 'kill "$registry"; stop_nodes' EXIT

mkdir "$work/app"
head -c 8M /dev/urandom > "$work/app/large"
printf 'FROM box:1\nCOPY large /\nCOPY v /www/\n' > "$work/app/Dockerfile"
# build NODE NAME TEXT; podman has no BuildKit.
build() {
    echo "$3" > "$work/app/v"
    DOCKER_BUILDKIT=$(($1 < 3)) check "node$1 builds $3" on "$1" build -q -t "$2" "$work/app"
}
# ship NODE NAME [FLAG...]
ship() {
    local text
    # The end of the last update may come between docker's read and its write.
    for _ in 1 2; do
        text=$(IMAGE=$2 on "$1" stack deploy --detach=true -c stack.yml "${@:3}" shop 2>&1) && echo "$text" && return
        [[ $text == *"out of sequence"* ]] || break
    done
    echo "$text" && return 1
}
# answer TEXT [NODE...]
answer() { local n; for n in ${2:-1 2 3}; do prints "^$1\$" get "192.0.2.$n:8080/v" || return; done; }
tasks() { docker service ps -q -f desired-state=running shop_web | sort; }
copies() { on "$1" image ls --format '{{.Repository}}:{{.Tag}}' | grep '^waggle.invalid/' || true; }
has_copies() { [ "$(copies "$1" | grep -c myapp)" -eq "$2" ]; }
received() { at "$1" cat /proc/net/dev | awk '/eth0/ { print $2 }'; }

# A deployed build outlasts all that could remove it: endure BUILDER NODES.
endure() {
    local n task
    build "$1" kept "good$1"
    check "it is deployed" on "$1" service create -d --no-resolve-image --name kept --stop-signal KILL -p 8082:80 \
        --restart-delay 100ms --update-failure-action rollback kept /bin/busybox sh -c 'grep good /www/v && httpd -f -h /www'
    build "$1" kept "exits$1"
    # podman 4.3 itself refuses this prune.
    for n in ${2% 3}; do
        # The next builds need the base image.
        on "$n" create --name base box:1 true > /dev/null
        check "node$n prunes" on "$n" image prune -af
        on "$n" rm base > /dev/null
    done
    check "the build that no service has is gone" not on "$1" image inspect kept
    eventually "the deployed one serves" prints "good$1" get "192.0.2.$1:8082/v"
    task=$(on "$1" service ps -q kept)
    for n in $2; do on "$n" kill "kept.1.$(on "$1" inspect -f '{{.ID}}' "$task")" &> /dev/null || true; done
    eventually "its task is killed" prints 137 on "$1" service ps --no-trunc kept
    eventually "the next task serves" prints "good$1" get "192.0.2.$1:8082/v"
    build "$1" kept "exits$1"
    check "a build that exits is deployed" on "$1" service update -d --no-resolve-image --image kept kept
    eventually "it is rolled back" prints rollback_completed on "$1" service inspect kept
    check "an edit does not bring it back" prints 'a rolled-back build' \
        told on "$1" service update -d --no-resolve-image --env-add A=1 kept
    eventually "the update ends" prints '"completed"' on "$1" service inspect kept
    eventually "the first build serves" prints "good$1" get "192.0.2.$1:8082/v"
    check "the service is removed" on "$1" service rm kept
}
told() { "$@" 2>&1; }

for n in 1 2; do
    check "node$n is a swarm" on "$n" swarm init --advertise-addr "192.0.2.$n"
    endure "$n" "$n"
done
check "node1 leaves its own" on 1 swarm leave --force
for n in 1 3; do check "node$n joins" on "$n" swarm join --token "$(on 2 swarm join-token -q manager)" 192.0.2.2:2377; done
eventually "all are managers" prints '^3$' sh -c 'docker node ls | grep -cE "Ready +Active +(Leader|Reachable)"'

for n in 1 2; do endure "$n" '1 2 3'; done

# The nodes' own architecture is not among those of this build.
printf 'FROM scratch\nCOPY busybox /\n' > "$work/app/Foreign"
cp /bin/busybox "$work/app"
check "node2 builds for two platforms" on 2 build -q -t foreign --platform linux/arm64,linux/386 -f "$work/app/Foreign" "$work/app"
check "a node runs the one that it can" on 2 service create -q --no-resolve-image --name foreign --update-monitor 100ms \
    --stop-signal KILL --constraint node.hostname==node1 foreign /busybox sleep 999
check "the service has no task" docker service scale -d foreign=0
eventually "and no container" not prints foreign docker ps -a
remove_foreign() {
    local n engine
    for n in 1 2 3; do
        engine=(docker -H "unix://$work/$n/engine/engine.sock" image)
        "${engine[@]}" ls --format '{{.Repository}}:{{.Tag}}' | awk /foreign/ | xargs -r "${engine[@]}" rm -f
    done
    prints 'foreign cannot start a task' told docker info
}
eventually "a build that is removed at all engines is a problem" remove_foreign
check "the doctor names its service" prints '"services":\["foreign"\]' \
    curl -s --unix-socket "$work/1/waggle.sock" http://localhost/waggle/v1/swarm/doctor
check "the service is removed" docker service rm foreign

for builder in 1 2 3; do
    build "$builder" myapp "first$builder"
    check "it is deployed" ship "$builder" myapp
    eventually "every node answers from it" answer "first$builder"
    other=$((builder % 3 + 1))
    before=$(received "$other")
    build "$builder" myapp "second$builder"
    check "the deploy names the build" prints 'using the local build [0-9a-f]{12} of myapp' ship "$builder" myapp --resolve-image never
    eventually "every node answers from the new build" answer "second$builder"
    check "without the layers that it had" test $(($(received "$other") - before)) -lt 2000000
    before=$(tasks)
    build "$builder" myapp "second$builder"
    check "an equal build is deployed" ship "$builder" myapp
    sleep 1
    check "and restarts nothing" test "$before" = "$(tasks)"
done

docker image rm -f myapp > /dev/null
check "a manager without the image keeps the build" prints 'keeping its local build' ship 1 myapp
check "and the tasks" test "$before" = "$(tasks)"
# The repeated deploys have left the version before as the target of a rollback.
eventually "of the builds that no spec uses, three stay" has_copies 1 5
eventually "also in containerd's store" has_copies 2 5
check "the builder keeps its own image" on 2 image inspect myapp

check "a mistyped name is no local build" not prints 'local build' \
    told docker service update -d --no-resolve-image --image 192.0.2.254:5000/nosuch:1 shop_web
eventually "its task is rejected" prints 'Rejected' docker service ps shop_web

# Images that were pushed, retagged and loaded.
for n in 1 2 3; do
    pushed=192.0.2.254:5000/app$n:1
    build "$n" "$pushed" "pushed$n"
    check "node$n pushes" on "$n" push "$pushed"
    if [ "$n" = 3 ]; then
        check "podman does not know that" prints 'does not know whether' ship 3 "$pushed" --resolve-image never
    else
        check "a pushed image is no local build" not prints 'local build' ship "$n" "$pushed" --resolve-image never
    fi
    eventually "nodes pull it" answer "pushed$n"
    on "$n" tag "$pushed" "retagged$n"
    check "under another name it is local" prints 'using the local build' ship "$n" "retagged$n"
    build "$n" "loaded$n" "loaded$n"
    on "$n" save "loaded$n" > "$work/saved.tar"
    on $((n % 3 + 1)) load -qi "$work/saved.tar" > /dev/null
    check "so is a loaded image" prints 'using the local build' ship $((n % 3 + 1)) "loaded$n"
    eventually "every node answers from it" answer "loaded$n"
done
pushed=192.0.2.254:5000/app1:1
build 1 "$pushed" unpushed
check "a rebuilt image that was not pushed gets a warning" prints 'another image than the registry' ship 1 "$pushed"
eventually "and the tasks get the registry's" answer pushed1
check "node2 has pulled that image" on 2 pull -q "$pushed"
check "a newer one is pushed" on 1 push "$pushed"
check "and deployed" ship 2 "$pushed"
eventually "the tasks get it" answer unpushed
before=$(tasks)
check "the registry is cut off from node2" at 2 ip route add unreachable 192.0.2.254
check "an unchanged deploy keeps the digest" prints 'keeps its digest' ship 2 "$pushed"
at 2 ip route delete unreachable 192.0.2.254
check "and the tasks" test "$before" = "$(tasks)"
build 1 "$pushed" stale
on 1 stack deploy --detach=true -c <(IMAGE=$pushed docker stack config -c stack.yml | sed s/8080/8083/) late > /dev/null
check "the registry is cut off from node1" at 1 ip route add unreachable 192.0.2.254
check "a build from before the digest does not replace it" prints 'keeps its digest' \
    told on 1 service update -d --image "$pushed" late_web
at 1 ip route delete unreachable 192.0.2.254
docker stack rm late > /dev/null
build 1 "$pushed" unpushed
LABEL=waggle.image=local check "the label chooses the local one" ship 1 "$pushed"
eventually "which then runs" answer unpushed

# Faults.
reason() { docker service ps --no-trunc --format '{{.Node}} {{.Error}}' shop_web; }
in_engine() { nsenter --mount --target "$(cat "$work/1/engine/engine.pid")" "$@"; }
head -c 24M /dev/urandom > "$work/app/large"
build 2 myapp large
in_engine mount -t tmpfs -o size=1m full "$work/1/engine/data/tmp"
tc qdisc add dev port3 root tbf rate 8mbit burst 64k latency 50ms
check "a large build is deployed" ship 2 myapp
eventually "a task shows the progress of its copy" prints 'node3: copying the image from node.: [0-9]+ MiB' reason
kill_daemon 3
tc qdisc del dev port3 root
check "a copy that is cut off leaves no image" not prints myapp:"$(on 2 service inspect shop_web | grep -oPm1 'build": "sha256:\K\w+')" \
    docker -H "unix://$work/3/engine/engine.sock" image ls --format '{{.Repository}}:{{.Tag}}'
start_daemon 3
eventually "a task says that its disk is full" prints 'node1: .*no space left' reason
check "and the old one goes on" answer unpushed 1
in_engine umount "$work/1/engine/data/tmp"
eventually "both copies are tried again" answer large

build 1 rotten sound
# Replaces a text in node1's image store: rot OLD NEW.
# shellcheck disable=SC2016
rot() { in_engine find "$work/1/engine/data" -path '*/www/v' -type f -exec sh -c 'if grep -qx "$1" "$0"; then echo "$2" > "$0"; fi' {} "$@" ';'; }
rot sound spoil
check "a build is damaged on its builder's disk" docker service create -d --name rotten --constraint node.hostname==node2 \
    --stop-signal KILL --no-resolve-image rotten /bin/busybox httpd -f
eventually "its task says that the copy has failed" prints 'failed, and is tried again: .*(integrity|checksum)' docker service ps --no-trunc rotten
check "and its node has no such image" not prints rotten copies 2
rot spoil sound
eventually "the mended one arrives" prints '^sound$' docker exec rotten.1 cat /www/v

# The builder is lost.
build 3 worker one
check "a service runs only on its builder" on 3 service create -d --name worker --constraint node.hostname==node3 \
    --stop-signal KILL -p 8081:80 worker /bin/busybox httpd -f -h /www
spares() { copies 1 && copies 2; }
eventually "a second node gets a copy" prints worker spares
build 3 myapp last
check "a last build is deployed" ship 3 myapp
eventually "it runs" answer last
build 1 worker stranger
kill_daemon 3
eventually "the service is scaled on a manager with another image of that name" \
    docker service update -d --constraint-rm node.hostname==node3 --constraint-add node.hostname!=node3 --replicas 4 worker
eventually "its tasks run" prints '^4$' sh -c 'docker service ps -f desired-state=running worker | grep -cE "node[12] +Running +Running"'
for slot in 1 2 3 4; do check "worker.$slot has the builder's build" prints '^one$' docker exec "worker.$slot" cat /www/v; done
check "a rollback" docker service rollback -d shop_web
eventually "restores the earlier build" answer large '1 2'

check "a build that no node has" docker service create -d --name lost --constraint node.hostname==node2 --no-resolve-image \
    --container-label "waggle.service.build=sha256:$(printf '%064d' 0) $(docker version -f '{{.Server.Arch}}') 0" lost
eventually "is never pulled, and its task says why" prints 'no reachable node has the build' docker service ps --no-trunc lost
