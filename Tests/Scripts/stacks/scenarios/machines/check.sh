# shellcheck shell=bash
# Machines that are not like the others: settings of dockerd, an old nft, and a missing feature.
declare root waggle work
declare -a daemons

timeout 20m python3 "$root/fixtures/demo/upstream.py" "$work/upstream" 192.0.2.254 53 &
upstream=$!
trap 'kill "$upstream"; stop_nodes' EXIT

create() { check "$1 is created" docker service create -d --no-resolve-image --stop-signal KILL --name "$@"; }
serve=(box:1 busybox httpd -f -h /etc)
# How many different tasks answer a command: answered_by COUNT COMMAND...
answered_by() { [ "$(for _ in $(seq 30); do "${@:2}"; done | sort -u | wc -l)" -eq "$1" ]; }

# This trial waits for its timeouts while the scenario goes on.
mkdir "$work/slow"
# shellcheck disable=SC2016
printf '#!/bin/sh\n[ "$1" != -f ] || exec sleep 40\n' > "$work/slow/nft"
chmod +x "$work/slow/nft"
PATH=$work/slow:$PATH "$waggle" trial &> "$work/trial" &
trial=$!

docker network create -d overlay --attachable shop > /dev/null
create web --network shop --replicas 2 -p 8080:80 -p mode=host,published=8081,target=80 "${serve[@]}"
eventually "the mesh balances over both tasks" answered_by 2 get 192.0.2.2:8080/hostname
eventually "so does the virtual IP" answered_by 2 docker exec web.1 busybox wget -qO- web/hostname
check "a host port answers" get 192.0.2.2:8081/hostname

check "a container has a port at one address" docker run -d --network shop -p 192.0.2.1:8082:80 "${serve[@]}"
eventually "it answers" get 192.0.2.1:8082/hostname

check "the gateway bridge is in the engine's pools" prints ' 192\.168\.209\.1/24' at 2 ip address show waggle_gwbridge
outside=(nslookup -type=a www.example.net)
resolves() { prints '^Name:' "$@" "${outside[@]}"; }
eventually "a task asks the engine's DNS server" resolves docker exec web.1
check "so does a container" resolves docker run --rm --network shop box:1
remote=$(docker service ps --format '{{.Name}}' -f node=node2 -f desired-state=running web)
kill -STOP "${daemons[2]}"
kill_daemon 1
start_daemon 1
eventually "the manager leads again" prints Leader docker node ls
# Nothing shows that a request waits, so node2 stays away for a second in which it arrives.
{ sleep 1 && kill -CONT "${daemons[2]}"; } &
check "an exec waits for a node that has not connected yet" docker exec "$remote" hostname
for task in web.1 web.2; do check "$task asks that server after a restart" resolves docker exec "$task"; done

create own --dns 127.0.0.1 --constraint node.hostname==node1 box:1 sleep 999
eventually "a task with --dns 127.0.0.1 runs" docker exec own.1 hostname
nsenter --net --target "$(docker inspect -f '{{.State.Pid}}' "$(docker ps -qf name=own)")" \
    timeout 20m python3 "$root/fixtures/demo/upstream.py" "$work/own" 127.0.0.1 53 &
own=$!
kill "$upstream"
upstream=$own
eventually "and asks the server in its own namespace" prints '^Name:' docker exec own.1 nslookup -type=a www.example.net

# Clients below API 1.30 leave the digest to the daemon.
check "an old client is told that the image has no digest" prints 'could not be accessed on a registry' \
    curl -s --unix-socket "$work/1/waggle.sock" -H 'Content-Type: application/json' http://localhost/v1.29/services/create \
    -d '{"Name": "old", "TaskTemplate": {"ContainerSpec": {"Image": "127.0.0.1:9/none"}}, "Mode": {"Replicated": {"Replicas": 0}}}'

kill_daemon 2
WAGGLE_OVERLAY_GATEWAY_SUBNET=10.99.0.0/24 start_daemon 2
eventually "the doctor knows that the gateway bridge keeps its subnet for now" \
    refuses 'has 192.168.209.0/24, and overlay.gatewaySubnet is 10.99.0.0/24' waggle_on 1 doctor

docker service rm web own > /dev/null
kill_daemon 2
touch "$work/refuse"
start_daemon 2
eventually "a node says what it lacks" prints 'cannot run tasks on overlay networks: nft refuses .*no numbers here' sh -c "docker -H unix://$work/2/waggle.sock info 2>&1"
eventually "its manager knows" refuses 'no numbers here' waggle_on 1 plan \
    service create -d --no-resolve-image --network shop --constraint node.hostname==node2 box:1
check "the node shows no internal label" not prints '"waggle\.' docker node inspect node2
create plain --constraint node.hostname==node2 "${serve[@]}"
create inner --network shop --replicas 2 "${serve[@]}"
create stuck --network shop --constraint node.hostname==node2 "${serve[@]}"
state() { docker service ps --no-trunc --format '{{.Node}} {{.CurrentState}} {{.Error}}' "$1" | sort | xargs -0 echo -n | tr '\n' ' '; }
eventually "it runs a task without a network" prints '^node2 Running' state plain
eventually "the others go elsewhere" prints '^node1 Running.* node1 Running' state inner
eventually "a task that has to run there says why it waits" prints 'Pending.*no numbers here' state stuck
rm "$work/refuse"
eventually "and starts once the node has the feature" prints '^node2 Running' state stuck

wait "$trial" || true
check "a slow nft is not taken for a missing module" prints 'the kernel was not tried: it timed out' cat "$work/trial"
