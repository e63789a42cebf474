# shellcheck shell=bash
# A project's task has one address, is reachable before it is healthy, and comes back after a restart.
declare work
declare -a daemons

inside() { docker exec "shop_$1.1" sh -c "$2"; }
interfaces() { inside "$1" 'cd /sys/class/net && echo eth*'; }
container() { on 2 ps -q --filter "name=shop_$1"; }
task() { docker service ps -f desired-state=running --format '{{.ID}} {{.CurrentState}}' "shop_$1" | sed -n 's/ Running.*//p'; }
is_replaced() { task "$1" | grep -v "$2"; }
routers() { ls /run/netns; }
serves() {
    for n in 1 2; do
        "$1" "node$n answers, and the task sees the client" prints '^192.0.2.254$' get "http://192.0.2.$n:8080/cgi-bin/client"
    done
    "$1" "a caller has its name's address" prints "^$left$" inside left 'timeout 2 wget -qO- http://web/cgi-bin/client'
    "$1" "the task has a way out" inside web 'ping -c 1 -W 2 192.0.2.254'
}

check "members that wait for each other are deployed" waggle_on 1 deploy -p shop
check "a task with a published port has one interface" prints '^eth0$' interfaces web
check "which has the default route" prints '^default .* dev eth0' inside web 'ip route'
check "a task on two networks has two" prints '^eth0 eth1$' interfaces right
check "the file's own label keeps the gateway's interface" prints '^eth0 eth1$' interfaces plain
left=$(docker service inspect -f '{{(index .Endpoint.VirtualIPs 0).Addr}}' shop_left | cut -d/ -f1)
serves check
check "that address has the container's name" prints 'shop-left-1' inside web "nslookup $left"
check "another network does not reach the task" not inside stranger "ping -c 1 -W 1 $(inside web 'hostname -i')"
check "a proxy sees the task as it would under Compose" prints '^web shop_default 80/tcp, 90-91/tcp$' \
    on 2 ps -f name=shop_web --format '{{.Label "com.docker.compose.service"}} {{.Networks}} {{.Ports}}'

gateway=(nsenter --net --target "$(docker inspect -f '{{.State.Pid}}' "$(docker ps -qf name=shop_gateway)")")
"${gateway[@]}" timeout 60 socat UDP4-RECVFROM:53,so-bindtodevice=eth0 PIPE &
asks() { echo hello | socat -t 1 - UDP:192.0.2.1:5353; }
eventually "a published UDP port arrives at eth0" prints hello asks
check "a gateway masquerades on eth0" "${gateway[@]}" sh -ec 'ip address add 10.99.0.2/32 dev lo
    nft "add table vpn; add chain vpn out { type nat hook postrouting priority 100; }; add rule vpn out oifname eth0 masquerade"'
check "and its own addresses have a way out" inside gateway 'ping -c 1 -W 2 -I 10.99.0.2 192.0.2.254'
check "a task with restart: no turns unhealthy" inside sick 'touch /ill'
eventually "which its status says" prints unhealthy docker service ps --no-trunc shop_sick
check "it serves on" prints '^sick$' inside left 'timeout 2 wget -qO- http://sick/hostname'
check "it recovers" inside sick 'rm /ill'
eventually "and its status follows" not prints unhealthy docker service ps --no-trunc shop_sick

tasks=$(docker stack ps -q shop)
check "the same file is deployed again" waggle_on 1 deploy -p shop
cp "$work/output" "$work/second"
check "without notes" not grep note: "$work/second"
kill_daemon 2
start_daemon 2
serves eventually
check "neither that nor the daemon's restart replaces a task" test "$tasks" = "$(docker stack ps -q shop)"

old=$(task server)
check "a server is restarted" on 2 restart "$(container server)"
eventually "it comes back" is_replaced server "$old"
old=$(task server)
echo stop >> "$work/2/orders"
eventually "the engine stops" not on 2 ps
echo start >> "$work/2/orders"
eventually "the server comes back with the engine" is_replaced server "$old"
serves eventually
check "a task without restart stays down" not prints . container once
check "the server is stopped" on 2 stop "$(container server)"
eventually "which is a problem" refuses 'shop_server.*stopped from outside' waggle_on 1 doctor

check "a job is created" docker service create -d --no-resolve-image --name short --mode replicated-job --restart-condition none \
    --constraint node.hostname==node2 --network shop_default --health-cmd 'test -e /well' --health-interval 1s --health-retries 999 \
    box:1 sh -c 'trap "exit 0" USR1; touch /begun; sleep 999 & wait'
engine() { docker -H "unix://$work/2/engine/engine.sock" "$@"; }
in_job() { engine exec "$(engine ps -qf name=short)" sh -c "$1"; }
eventually "its program runs" in_job 'test -e /begun'
program=$(engine inspect -f '{{.State.Pid}}' "$(engine ps -qf name=short)")
shim=$(awk '/^PPid/ { print $2 }' "/proc/$program/status")
kill -STOP "${daemons[2]}"
check "it gets well while its node is paused" in_job 'touch /well'
eventually "which the engine sees" prints '\(healthy' engine ps -f name=short
kill -STOP "$shim"
kill -USR1 "$program"
kill -CONT "${daemons[2]}"
# The engine learns of the end only after the node's attempts to announce the task.
sleep 4
kill -CONT "$shim"
eventually "it ends" prints '^(Complete|Failed)' docker service ps --format '{{.CurrentState}} {{.Error}}' short
check "with its exit code, although the engine was late" prints ^Complete docker service ps --format '{{.CurrentState}}' short
check "the job is removed" docker service rm short

check "the tasks have routers" prints router- routers
check "the project is removed" docker stack rm shop
eventually "no router is left" not prints router- routers
