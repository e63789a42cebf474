# shellcheck shell=bash
# Whatever resolves in Docker's swarm, on node2, resolves in Waggle's, on node1. SEEDS chooses the generated names.
declare work

kill_daemon 2
reference=unix://$work/2/engine/engine.sock
check "Waggle has a swarm" docker swarm init --advertise-addr 192.0.2.1
check "dockerd has one" docker -H "$reference" swarm init --advertise-addr 192.0.2.2
for seed in ${SEEDS:-1 2}; do
    check "the answers of seed $seed are Docker's" ./compare.py "$seed" "$reference" "$DOCKER_HOST"
    cat "$work/output"
done
