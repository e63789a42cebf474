# shellcheck shell=bash
# Everyday troubles reach the doctor, `waggle status` and the metrics, and end with their fixes; harmless states never do.
# shellcheck disable=SC2016 # The tasks expand their variables.
declare root work

timeout 20m python3 "$root/fixtures/demo/upstream.py" "$work/upstream" 192.0.2.254 53 &
upstream=$!
engine=$(< "$work/3/engine/engine.pid")
trap 'kill "$upstream"; kill -CONT "$engine"; stop_nodes' EXIT
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1 --task-history-limit 2
for n in 2 3; do check "node$n joins" on "$n" swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377; done
check "networks are created" eval 'docker network create -d overlay own && docker network create -d overlay --internal closed'

# create NAME COMMAND FLAG...
create() {
    check "$1 is created" docker service create -d --no-resolve-image --stop-signal KILL --name "$1" \
        --constraint "node.hostname${PLACE:-==node1}" "${@:3}" box:1 sh -c "$2"
}
update() { check "$1 is corrected" docker service update -d --no-resolve-image "${@:2}" "$1"; }
status() { waggle_on "${NODE:-1}" status | tee -a "$work/all"; }
metrics() { at "$1" curl --noproxy '*' -fsS http://127.0.0.1:9353/metrics; }
names() { eventually "$1" prints "$2" status; }
# Runs the command that the last status has advised.
follow() { check "its fix is run" sh -c "$(grep -oE "'$1[^']*'" "$work/output" | head -n 1 | tr -d "'")"; }
plant() { at "$1" nft "table inet planted { chain $2 { type filter hook $2 priority 0; $3; }; }"; }
job=(--mode replicated-job --restart-condition none -l 'waggle.schedule=* * * * *')
serve='exec httpd -f -h /etc'

create leak 'sleep 61; text=$(yes | head -c 12000000); exec sleep 9999' --limit-memory 8m --restart-delay 1s
create backup 'sleep ${TIME:-9999}' "${job[@]}"
create report 'exit ${CODE:-3}' "${job[@]}"
create other-port "$serve -p 3000" -p 8081:80
create six "$serve -p '[::1]:80'" -p 8082:80
create hostname "$serve -p \$(hostname -i):80" -p 8083:80 --network own
create died "timeout 70 httpd -f; sleep 9999" -p 8084:80
create impatient 'sleep 12; nslookup -type=a hostname || exit 0; sleep 9999' --network closed --restart-delay 1s
create polite 'trap "exit 0" TERM; sleep 9999 & wait' --restart-condition on-failure --stop-signal TERM
create pair "$serve" -p 8085:80 --replicas 2 --health-cmd 'test -e /etc' --health-interval 5s
PLACE='==node2' create root 'sleep 9999' -l waggle.security=privileged
PLACE='==node3' create fine-far "$serve" -p 8090:80
create fine-spare "$serve -p '[::]:80'" -p 8091:80 -p 8092:443
create fine-udp 'sleep 9999' -p 8093:53/udp
create fine-router 'sleep 9999' -p 8094:80 --cap-add NET_ADMIN
create fine-worker 'sleep 20' --restart-delay 1s
create fine-stranger 'while sleep 5; do nslookup db; nslookup "host$RANDOM"; done'
check "a deploy prints what it knows, and succeeds" prints 'shop_web publishes 80, but listens on 127.0.0.1:80' eval 'waggle_on 1 deploy 2>&1'
check "a service is stopped" waggle_on 1 project stop resting
kill_daemon 2
WAGGLE_ENGINE_SECURITY='' start_daemon 2
eventually "the pair is healthy" prints 2/2 docker service ls -f name=pair
pair=$(docker ps -qf name=pair)
check "a task is paused" docker pause "${pair%%$'\n'*}"
check "another one is stopped" docker stop "$(docker ps -qf name=polite)"
far=$(docker service ps -q fine-far)
kill -STOP "$engine"
plant 3 output 'udp dport 53 drop'
fallocate -l 500M /run/state3/filler
plant 2 input 'udp dport 4788 numgen random mod 10 < 3 drop'

NODE=3 names "a dead upstream" 'upstream DNS server 192.0.2.254:53 does not answer'
NODE=3 names "a hung engine" 'engine has not answered for 45 s'
NODE=3 names "a disk that is nearly full" 'state3 is 9. % full'
check "the metrics have them" prints '^3$' eval 'metrics 3 | grep -cE "^waggle_(problems [34]|engine_up 0|node_can_run_tasks 0)$"'
check "healthz keeps its meaning" at 3 curl --noproxy '*' -fsS http://127.0.0.1:9353/healthz
eventually "the manager knows" prints 'cannot run tasks' docker node inspect node3
PLACE='!=node2' create fine-new 'sleep 9999' --replicas 2
eventually "new tasks avoid that node" prints 2/2 docker service ls -f name=fine-new
check "whose task serves on" get http://192.0.2.1:8090/hostname
check "no request goes to the paused task" get --fail-early 'http://192.0.2.1:8085/hostname?[1-20]'
names "a path with losses" 'path to node2 loses'
kill -CONT "$engine"
rm /run/state3/filler
for n in 2 3; do at "$n" nft delete table inet planted; done

names "a listener on loopback" 'shop_web publishes 80, but listens on 127.0.0.1:80'
names "on another port" 'other-port publishes 80, but listens on .*:3000; .*publish its port 3000'
names "on the loopback address of IPv6" 'six publishes 80, but listens on \[::1\]:80'
names "on an address that the mesh does not reach" 'hostname publishes 80, but listens on port 80 of its overlay address'
names "a name on another network" 'shop_api asks for db, which is on the network shop_back; shop_api is on shop_default, shop_front'
names "a permission that was withdrawn" 'root: a task still runs on node2, which does not allow privileged'
names "a job that fails each minute" 'report: its last run has failed: task: non-zero exit \(3\)'
check "the metrics have the causes" prints '^2$' eval 'metrics 1 | grep -cE "service_short.*(shop_web.*port|shop_api.*name)"'
check "the doctor lists each once" prints '^1$' eval '{ waggle_on 1 doctor || true; } | grep -c "shop_web publishes"'
check "other names stay on their node" prints '"failedNames":[^]]*"host[0-9]' waggle_on 1 top --json
names "a full name, asked by tasks that give up" 'impatient asks for hostname, which is on the network own'
follow 'docker service update --network-add'
names "a paused task" 'pair: a task is paused'
follow 'docker unpause'
names "a task that was stopped from outside" 'polite: .*stopped from outside'
follow 'docker service update --force polite'
ADDRESS=0.0.0.0 NETWORK=back check "the project is corrected" waggle_on 1 deploy web api
update other-port --publish-rm 80 --publish-add 8081:3000
update root --label-rm waggle.security
update report --env-add CODE=0
names "a server that has ended in a task that runs" 'died publishes 80, but listens on no port'
for name in six hostname died; do update "$name" --args "sh -c '$serve -p 0.0.0.0:80'"; done
names "a run that hangs" 'backup: its run does not end'
follow 'docker service update --force backup'
update backup --env-add TIME=0
names "a task that is killed again and again" 'leak: 1 task keeps ending: .*out of memory, at its limit of 8 MiB'
follow 'docker service update --limit-memory'

eventually "all have ended" prints '^Checked: .*listeners on published ports' waggle_on 1 doctor
for n in 1 2 3; do check "also in the metrics of node$n" prints '^waggle_problems 0$' metrics "$n"; done
check "the ports answer" get --fail-early 'http://192.0.2.1:[8080-8085]/hostname'
check "no finding has replaced a task" test "$far $pair" = "$(docker service ps -q fine-far) $(docker ps -qf name=pair)"
check "no harmless state was listed" not grep -E 'fine-|shop_(once|resting)' "$work/all"
check "a worker is drained" eval 'docker service rm fine-far && docker node update --availability drain node3'
kill_daemon 3
ip link set port3 down
eventually "and switched off" prints Down docker node ls
check "which is no fault" prints 'node3: note: it is drained' waggle_on 1 doctor
