# shellcheck shell=bash
# A project's replicas keep their containers on podman too.
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
check "node2 joins" on 2 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377
read -ra seeds <<< "${SEEDS:-1}"
# shellcheck source=../project-sequences/faults.sh
source ../project-sequences/faults.sh
