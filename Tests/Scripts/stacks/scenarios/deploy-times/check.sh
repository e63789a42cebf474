# shellcheck shell=bash
# How long `waggle deploy` takes on node1, beside `docker compose up --wait` at node2's engine.
# With GOALS=1, a figure beyond its goal fails.
declare waggle work

kill_daemon 2
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
WAGGLE_SOCKET=$work/1/waggle.sock ./measure.py "$waggle" "unix://$work/2/engine/engine.sock"
