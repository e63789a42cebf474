# shellcheck shell=bash
# For scenarios with delay and loss between the nodes.
declare work
links=$(dirname "$(realpath "${BASH_SOURCE[0]}")")

# Gives a node's link these times and this loss in each direction: delay NODE MS JITTER [PERCENT]
delay() { "$links/delay.sh" "port$1" "${@:2}"; }
end_delays() { cat /run/delay/*/*.pid 2> /dev/null | xargs -r kill || true; }
trap 'end_delays; stop_nodes' EXIT

# A web server on the network shop, whose name leads to its tasks: create_on_shop NAME FLAG...
create_on_shop() {
    check "$1 is created" docker service create -d --no-resolve-image --name "$@" --network shop --endpoint-mode dnsrr \
        --stop-signal KILL box:1 sh -c 'echo hello > /index.html; httpd -f -h /'
}

# Runs a command in the network namespace of a container of a service: inside NODE SERVICE COMMAND...
inside() {
    local engine=unix://$work/$1/engine/engine.sock container
    container=$(docker -H "$engine" ps -qf "name=^$2\\." | head -1)
    nsenter -n -t "$(docker -H "$engine" inspect -f '{{.State.Pid}}' "$container")" "${@:3}"
}

# Whether the service client gets so many addresses for a name: answers NAME COUNT
answers() { [ "$(inside 1 client dig +short +time=1 @127.0.0.11 "$1" | grep -c '^10\.')" = "$2" ]; }

# Prints how often a task of the service g leaves the answers of some nodes: departures SECONDS TASKS NODE...
departures() {
    local n
    for n in "${@:3}"; do inside "$n" g python3 "$links/watch.py" tasks.g "$2" "$1" & done |
        awk -v nodes=$(($# - 2)) '{ sum += $1 } END { print NR == nodes ? sum : "unknown" }'
}

# Whether the doctor on a node finds nothing but loss and slow disks, and has examined all nodes.
is_healthy() {
    { waggle_on "$1" doctor --json || true; } | prints '^\[\]$' jq -c '
        [.findings[] | select(.problem | test("loses more than|to sync") | not)] + [.unchecked[] | select(.why | test("answer"))]'
}
