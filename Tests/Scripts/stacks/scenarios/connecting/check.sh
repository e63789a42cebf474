# shellcheck shell=bash
# A container that joins and leaves networks has the same names in Waggle's swarm, on node1, as in Docker's, on node2.
# SEEDS chooses the generated commands.
declare work

kill_daemon 2
reference=unix://$work/2/engine/engine.sock
check "Waggle has a swarm" docker swarm init --advertise-addr 192.0.2.1
check "dockerd has one" docker -H "$reference" swarm init --advertise-addr 192.0.2.2
# shellcheck disable=SC2086 # They are several words.
check "names and resolv.conf are Docker's" ./compare.py "$reference" "$DOCKER_HOST" ${SEEDS:-1 2 3}
cat "$work/output"

check "the node leaves while a container has its gate" docker swarm leave --force
check "so that container would wait" test -e /run/state1/gate/presence/wait
check "the containers are removed" sh -c 'docker ps -aq | xargs docker rm -f'
check "the node has a swarm again" docker swarm init --advertise-addr 192.0.2.1
check "that runs a task" docker service create --no-resolve-image --stop-signal KILL box:1 sleep 99
check "it leaves" docker swarm leave --force
check "and no container needs to wait" not test -e /run/state1/gate/presence/wait
