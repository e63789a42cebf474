# shellcheck shell=bash
# Nodes for the scenarios: node1 is the manager at 192.0.2.1, node2 a worker at 192.0.2.2. The scenario itself is a client
# at 192.0.2.254, in a network namespace with no other interface, and `docker` talks to the manager.
# A scenario whose settings.sh sets `machines` gets so many nodes, and no swarm; `engine_flags` are for dockerd.
# `stores[N]` gives a node `podman`, or the `newest` dockerd with containerd's image store, which is node1's default.
declare images machines root waggle work
declare -a daemons engines engine_flags stores=([1]=newest)

on() { docker -H "unix://$work/$1/waggle.sock" "${@:2}"; }
waggle_on() { WAGGLE_SOCKET=$work/$1/waggle.sock "$waggle" "${@:2}"; }
# Runs a command in a node's network namespace.
at() { nsenter "--net=/run/netns/node$1" "${@:2}"; }

# The daemon has only the capabilities that the package's unit leaves it.
start_daemon() {
    local allowed
    allowed=$(sed -n 's/^CapabilityBoundingSet=/ /; T; s/ CAP_/,+/g; s/.*/\L&/p' "$root/docs/reference/waggle.service")
    WAGGLE_ENGINE_SOCKET=$work/$1/engine/engine.sock WAGGLE_API_SOCKET=$work/$1/waggle.sock \
        WAGGLE_STATE_DIRECTORY=/run/state$1 RUNTIME_DIRECTORY=/run/waggle$1 \
        nsenter "--net=/run/netns/node$1" setpriv --bounding-set "-all$allowed" --no-new-privs \
        "$waggle" daemon --name "node$1" "${@:2}" &>> "$work/$1/log" &
    daemons[$1]=$!
    eventually "Waggle runs on node$1" on "$1" ps
}

kill_daemon() { { kill -KILL "${daemons[$1]}" && wait "${daemons[$1]}"; } 2> /dev/null || true; }

start_nodes() {
    local n engine
    mount -t tmpfs run /run
    ln -s "$work/1/engine/engine.sock" /run/docker.sock
    printf '%s\n' 'link set lo up' 'link add lan up type bridge' 'address add 192.0.2.254/24 dev lan' | ip -batch -
    echo "{\"cliPluginsExtraDirs\": [\"$root/.build-tools/bin\"]}" > "$work/config.json"
    export DOCKER_HOST=unix://$work/1/waggle.sock DOCKER_CONFIG=$work DOCKER_BUILDKIT=1
    for n in $(seq "${machines:-2}"); do
        mkdir "$work/$n" "/run/state$n"
        mount -t tmpfs -o size=512m,mode=700 state "/run/state$n"
        # The engine takes `stop` and `start` from this file, and runs until its standard input ends.
        touch "$work/$n/orders"
        engine=("$root/fixtures/docker/engine" "node$n" "$work/$n/engine" networks "${engine_flags[@]}")
        case ${stores[n]:-} in
            podman) engine=("$root/fixtures/docker/podman" "node$n" "$work/$n/engine") ;;
            newest) engine=(env ENGINE=newest "${engine[@]}") ;;
        esac
        "${engine[@]}" < <(tail -f --pid $$ "$work/$n/orders") &> "$work/$n/ready" &
        engines[n]=$!
        eventually "dockerd runs on node$n" grep -q ready "$work/$n/ready"
        ip link add "port$n" up master lan type veth peer name eth0 netns "node$n"
        printf '%s\n' "address add 192.0.2.$n/24 dev eth0" 'link set eth0 up' | ip -n "node$n" -batch -
        start_daemon "$n"
        [ "${stores[n]:-}" != newest ] || check "node$n has containerd's image store" prints io.containerd.snapshotter on "$n" info
    done
    [ -z "${machines:-}" ] || return 0
    check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
    check "node2 joins" on 2 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377
}

stop_nodes() {
    local n
    for n in "${!daemons[@]}"; do kill_daemon "$n"; done
    for n in "${!engines[@]}"; do { kill "${engines[n]}" && wait "${engines[n]}"; } || true; done
    rm -rf "$work"
}

# Gives images to nodes: load NODES NAME...
load() {
    local n name
    for n in $1; do for name in "${@:2}"; do on "$n" import -c 'ENV PATH=/bin' "$images/$name.tar" "$name" > /dev/null; done; done
}

deploy() { check "$1 is deployed" docker stack deploy --resolve-image never --detach=true -c stack.yml "$1"; }

# Ends the scenario unless a command succeeds: check WHAT COMMAND...
check() {
    local attempts=10
    until "${@:2}" > "$work/output" 2>&1; do
        # As in Docker, a change is refused if the leader writes to the object between docker's read and its write.
        { ((--attempts)) && grep -q 'update out of sequence' "$work/output"; } || give_up "$1"
    done
    echo "ok $SECONDS s: $1"
}

# The same for a command that succeeds within two minutes, or PATIENCE seconds.
eventually() {
    local end=$((SECONDS + ${PATIENCE:-120})) soon=$((SECONDS + 5))
    until "${@:2}" > "$work/output" 2>&1; do
        [ "$SECONDS" -lt "$end" ] || give_up "$1"
        # Each look takes processor time from the nodes.
        if [ "$SECONDS" -lt "$soon" ]; then sleep 0.25; else sleep 1; fi
    done
    echo "ok $SECONDS s: $1"
}

give_up() {
    local service
    echo "FAILED: $1"
    tail -n 30 "$work"/?/log
    for service in $(docker service ls -q); do
        docker service ps --no-trunc "$service"
        timeout 5 docker service logs --tail 10 "$service"
    done || true
    # The runner keeps only the last lines.
    tail -v -n 30 "$work/output"
    exit 1
}

# Whether a command prints a line that matches: prints PATTERN COMMAND...
prints() {
    local text
    text=$("${@:2}") || { echo "$text" && return 1; }
    echo "$text"
    grep -qE "$1" <<< "$text"
}

# Whether the doctor answers, and no finding matches: finds_none NODE PATTERN
finds_none() {
    { waggle_on "$1" doctor --json || true; } | prints '^\[\]$' jq -c "[.findings[] | select(tostring | test(\"$2\"))]"
}

get() { curl --noproxy '*' -fsS -m 3 "$@"; }

not() { ! "$@"; }

# Whether a command fails with a message that matches: refuses PATTERN COMMAND...
refuses() {
    local text
    text=$("${@:2}" 2>&1) && return 1
    echo "$text"
    grep -qE "$1" <<< "$text"
}
