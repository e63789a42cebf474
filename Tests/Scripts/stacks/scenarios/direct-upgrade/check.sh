# shellcheck shell=bash
# A swarm of 0.1.0 is upgraded as the guide says, the managers first, and keeps its data and its running containers.
declare current work

engine() { docker -H "unix://$work/$1/engine/engine.sock" "${@:2}"; }
containers() { for n in 1 2 3; do engine "$n" ps --format '{{.ID}} {{.Names}}' | sort; done; }
objects() { for kind in node service secret config; do docker "$kind" ls -q | sort | xargs docker "$kind" inspect -f '{{.ID}} {{json .Spec}}'; done; }
store() { engine 3 exec "$(engine 3 ps -qf name=shop_store)" "$@"; }
has_data() { [ "$(store busybox cat /data/index.html /run/secrets/password /settings | xargs)" = "row secret setting" ]; }
upgrade() {
    kill_daemon "$1"
    start_daemon "$1"
}

check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
check "node2 joins" on 2 swarm join --token "$(docker swarm join-token -q manager)" 192.0.2.1:2377
check "node3 joins" on 3 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377
check "a secret" docker secret create password - <<< secret
check "a config" docker config create settings - <<< setting
deploy shop
eventually "its tasks run" prints '^1/1 3/3$' eval "docker stack services shop --format '{{.Replicas}}' | xargs"
check "a standalone container" on 2 run -d --name box --network shop_front box:1 sleep 9999
check "a task writes to its volume" store sh -c 'echo row > /data/index.html'
eventually "the container reads that by name" prints '^row$' engine 2 exec box busybox wget -qO- http://store/
running=$(containers) stored=$(objects)

# shellcheck disable=SC2034
waggle=$current
upgrade 1
upgrade 2
eventually "the old worker holds the swarm" refuses 'upgrade Waggle on node3' docker config create early stack.yml
check "its containers run on" diff <(echo "$running") <(containers)
upgrade 3
eventually "all nodes are ready" prints '^Ready Ready Ready$' eval "docker node ls --format '{{.Status}}' | xargs"
check "every object is as it was" diff <(echo "$stored") <(objects)
eventually "the swarm takes changes" docker config create late stack.yml
eventually "the doctor finds no fault of the stack" finds_none 1 shop_
eventually "the container reads the volume by name" prints '^row$' engine 2 exec box busybox wget -qO- http://store/
for n in 1 2 3; do eventually "the port answers on node$n" get "http://192.0.2.$n:8080/hostname"; done
check "no container was replaced" diff <(echo "$running") <(containers)
check "a task is replaced" docker service update --quiet --update-monitor 1s --force shop_store
check "the new one has the volume, the secret and the config" has_data
