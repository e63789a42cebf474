# shellcheck shell=bash
# The same generated steps go to Waggle on node1 and node2, and to plain Compose on the engine of node3.
# Each of SEEDS types STEPS steps.
declare waggle work
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
check "node2 joins" on 2 swarm join --token "$(docker swarm join-token -q manager)" 192.0.2.1:2377
eventually "both have described themselves" prints '^2$' sh -c 'docker node inspect node1 node2 | grep -c NanoCPUs'
read -ra seeds <<< "${SEEDS:-1 2 3}"
python3 -B compare.py "$waggle" "$work" "${STEPS:-50}" "${seeds[@]}" || give_up "Waggle runs and deletes no more than Compose"
check "node2 becomes a worker" docker node demote node2
eventually "node1 is the only manager" not prints node2 docker node ls -f role=manager
# shellcheck source=faults.sh
source faults.sh
