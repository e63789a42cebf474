# shellcheck shell=bash
# A project on the worker node2 meets the same generated faults and commands as under plain Compose on the engine of node3.
# After each, both have the same counters, logs and running services. Each of SEEDS draws FAULTS steps.
declare -a daemons seeds stores
declare root work
file=$root/Tests/Scripts/stacks/scenarios/project-sequences/faults.yaml
export WORD=hush

engine() { docker -H "unix://$work/$1/engine/engine.sock" "${@:2}"; }
compose() { engine 3 compose -f "$file" "$@"; }
# Gives an order to a node's engine, and waits for its end.
order() {
    local before
    before=$(grep -c 'done' "$work/$1/ready" || true)
    echo "$2" >> "$work/$1/orders"
    until [ "$(grep -c 'done' "$work/$1/ready")" -gt "$before" ]; do sleep 0.1; done
}
# The running containers of a node's engine, or those of one service: processes NODE [SERVICE]
processes() { engine "$1" ps -qf "name=kept.${2:-}" | xargs -r docker -H "unix://$work/$1/engine/engine.sock" inspect -f '{{.State.Pid}}'; }
# What a user can see of the project: seen COMMAND...
seen() {
    local name
    for name in app once; do
        echo "$name runs: $("$@" inspect -f '{{.State.Running}}' "kept-$name-1")"
        echo "$name has counted: $("$@" cp "kept-$name-1:/count" - | tar -xO | wc -l)"
        "$@" logs "kept-$name-1"
    done
}
is_like_compose() {
    diff <(seen engine 3 2>&1) <(seen docker 2>&1) && diff <(engine 3 logs kept-app-1 2>&1) <(docker service logs --raw kept_app 2>&1)
}
runs() { [ -n "$(processes 3 "$1")" ]; }
is_healthy() { prints '^Running' docker service ps -f desired-state=running --format '{{.CurrentState}}' kept_app; }
is_back() { prints '^ready $' docker node inspect -f '{{.Status.State}} {{.Status.Message}}' node2 && on 2 ps; }

switch_off() {
    local all
    if [ "$1" = power ]; then
        all=$(processes 2 && processes 3)
        kill_daemon 2
        order 2 kill && order 3 kill
        xargs -r kill -KILL <<< "$all"
    else
        order 2 stop && order 3 stop
        kill "${daemons[2]}" && wait "${daemons[2]}"
    fi
}
switch_on() {
    order 2 start && order 3 start
    start_daemon 2
    eventually "node2 is back" is_back
}

take() {
    local name=$2
    case $1 in
        crash) { processes 2 "$name" && processes 3 "$name"; } | xargs -r kill -KILL ;;
        # Compose leaves an unhealthy container alone, and so does Waggle with one that has never been healthy.
        sick) ! runs app || { eventually "it is healthy" is_healthy && docker exec kept-app-1 sh -c 'echo > /sick' && compose restart app; } ;;
        # dockerd takes any signal of `kill` for a stop by hand, and would not start the container after a reboot (moby#41302).
        signal) ! runs "$name" || { docker kill -s USR1 "kept-$name-1" && kill -USR1 "$(processes 3 "$name")"; } ;;
        stop | start | restart) waggle_on 1 project "$1" -p kept "$name" && compose "$1" "$name" ;;
        deploy) waggle_on 1 deploy -f "$file" && compose up -d ;;
        daemon) kill_daemon 2 && start_daemon 2 && eventually "node2 is back" is_back ;;
        engine) order 2 stop && order 3 stop && order 2 start && order 3 start && eventually "node2 is back" is_back ;;
        reboot) switch_off reboot && switch_on ;;
        long-reboot)
            switch_off reboot
            eventually "node2 is down" prints '^down$' docker node inspect -f '{{.Status.State}}' node2
            switch_on
            ;;
        # On a slow machine this could last longer than managers wait for a silent node.
        power) on_hold switch_off power && switch_on && docker node update --availability active node1 ;;
    esac
}
on_hold() { docker node update --availability pause node1 && "$@"; }

kinds=(crash sick signal stop start restart deploy daemon power)
# podman has no daemon that stops containers.
[ "${stores[2]:-}" = podman ] || kinds+=(engine reboot long-reboot)
names=(app once)
for seed in "${seeds[@]}"; do
    RANDOM=$seed
    check "seed $seed: the project begins on node2" on_hold take deploy ''
    check "node1 could take its tasks" docker node update --availability active node1
    eventually "it is like Compose's" is_like_compose
    # Each kind comes once before any comes again.
    left=()
    for _ in $(seq "${FAULTS:-36}"); do
        [ "${#left[@]}" -gt 0 ] || left=("${kinds[@]}")
        place=$((RANDOM % ${#left[@]})) name=${names[RANDOM % 2]}
        kind=${left[place]}
        left=("${left[@]:0:place}" "${left[@]:place+1}")
        check "seed $seed: $kind, $name" take "$kind" "$name"
        eventually "nothing is lost, and nothing has run again" is_like_compose
    done
    check "both services run" take deploy ''
    eventually "they are like Compose's" is_like_compose
    check "each has one container" test "$(engine 2 ps -aqf name=kept_ | wc -l) $(engine 1 ps -aqf name=kept_ | wc -l)" = "2 0"

    check "node2 is lost" switch_off power
    eventually "the server with a policy starts anew on node1" prints '^start 1 hush$' sh -c 'docker logs kept-app-1 | tail -n 1'
    check "the one without stays down" not prints . engine 1 ps -aqf name=kept_once
    check "node2 returns" switch_on
    eventually "neither runs there again" not prints . processes 2
    check "nor has the command moved" not prints . engine 1 ps -aqf name=kept_once
    check "the project is removed" waggle_on 1 project down -p kept
    check "and Compose's" compose down -t 0
    eventually "no container is left" not prints . engine 2 ps -aqf name=kept_
done
