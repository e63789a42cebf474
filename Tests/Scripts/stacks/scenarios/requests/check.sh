# shellcheck shell=bash
# What large requests and idle clients cost a manager, on node1, beside dockerd's swarm on node2.
# With GOALS=1, a figure beyond its goal fails.
declare daemons work

kill_daemon 2
reference=$work/2/engine/engine.sock
check "Waggle has a swarm" docker swarm init --advertise-addr 192.0.2.1
check "dockerd has one" docker -H "unix://$reference" swarm init --advertise-addr 192.0.2.2
check "a service writes 2.7 MB" docker service create --name talker --no-resolve-image --stop-signal KILL box:1 \
    sh -c "busybox yes $(seq -s - 33) | busybox head -n 30000; sleep 999"
./measure.py "$reference" "$work/1/waggle.sock" "${daemons[1]}"
