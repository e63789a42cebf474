# shellcheck shell=bash
# What a round trip of 250 ms costs: transfers beside plain TCP, commands with 5 and 50 services, and answers at 5 % loss.
# With GOALS=1, a figure beyond its goal fails, and the answers are watched for 10 minutes in place of 1.
declare work
# shellcheck source=../distance/links.sh
source ../distance/links.sh
seconds=60 size=96 missed=0
[ -z "${GOALS:-}" ] || seconds=600

milliseconds() {
    local begun=${EPOCHREALTIME/./}
    "$@" > "$work/output" 2>&1 || give_up "$*" >&2
    echo $(((${EPOCHREALTIME/./} - begun) / 1000))
}
median_of_three() { for _ in 1 2 3; do milliseconds "$@"; done | sort -n | sed -n 2p; }
# judge WHAT OURS OTHER GOAL
judge() {
    echo "figure: $1: $2 ms over $3 ms, ratio $(awk "BEGIN { printf \"%.2f\", $2 / $3 }") (goal: at most $4)"
    awk "BEGIN { exit !($2 <= $4 * $3) }" || missed=$((missed + 1))
}

check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
join() { check "node$1 joins" on "$1" swarm join --token "$(docker swarm join-token -q "$2")" 192.0.2.1:2377; }
join 2 worker

# MARK: Transfers

plain() { at 1 python3 plain.py send 192.0.2.2 "$size"; }
plain_time() {
    at 2 python3 plain.py receive &
    until at 2 ss -Hltn sport 9999 | grep -q .; do sleep 0.05; done
    milliseconds plain
}
has_image() { docker -H "unix://$work/2/engine/engine.sock" image inspect "$1" &> /dev/null; }
copy_image() {
    docker service create -qd --no-resolve-image --name app --constraint node.hostname==node2 --restart-condition none large /none
    timeout 100 bash -c "work=$work; $(declare -f has_image); until has_image $1; do sleep 0.3; done"
}
check "node2 takes no tasks yet" docker node update --availability pause node2
check "a database runs" docker service create -q --update-monitor 100ms --no-resolve-image --name db \
    --mount source=data,target=/data --stop-signal KILL box:1 sleep 9999
check "now it does" docker node update --availability active node2
head -c "${size}M" /dev/urandom > "$work/large"
docker exec -i db.1 sh -c 'cat > /data/rows' < "$work/large"
image=$(tar -C "$work" -c large | docker import - large)
delay 2 125 0
judge "a volume's move" "$(milliseconds waggle_on 1 volume move db.1 node2)" "$(plain_time)" 1.3
judge "an image's copy" "$(milliseconds copy_image "$image")" "$(plain_time)" 1.3
docker service rm db app > /dev/null

# MARK: Commands

# The times of both commands on a manager that is far from the leader and from the tasks: times SERVICES
times() {
    local n near=()
    {
        echo "name: many"$'\n'"services:"
        for n in $(seq "$1"); do
            echo "  s$n: {image: 'box:1', command: sleep 9999, stop_signal: SIGKILL, deploy: {placement: {constraints: [node.hostname==node2]}}}"
        done
    } > "$work/compose.yaml"
    for n in 2 3; do delay "$n" 0 0; done
    check "$1 services are deployed" waggle_on 1 deploy -f "$work/compose.yaml" >&2
    near=("$(median_of_three compose_ps)" "$(median_of_three doctor)")
    delay 3 125 0
    echo "$(($(median_of_three compose_ps) - near[0])) $(($(median_of_three doctor) - near[1]))"
}
compose_ps() { on 3 compose -f "$work/compose.yaml" ps; }
doctor() { waggle_on 3 doctor || true; }
join 3 manager
read -r -a few < <(times 5)
read -r -a many < <(times 50)
judge "added to docker compose ps, 50 services and 5" "${many[0]}" "${few[0]}" 1.5
judge "added to waggle doctor, 50 services and 5" "${many[1]}" "${few[1]}" 1.5
delay 3 0 0
check "the services are removed" waggle_on 1 project down -p many

# MARK: Answers

# loses NODE...
loses() {
    local n count
    eventually "each node has a task" answers tasks.g $#
    for n in "$@"; do delay "$n" 62 12 2.5; done
    count=$(departures "$seconds" $# "$@")
    echo "figure: healthy tasks that leave an answer in $seconds s with $# nodes: $count (goal: 0)"
    [ "$count" = 0 ] || missed=$((missed + 1))
    for n in "$@"; do delay "$n" 0 0; done
}
check "a network is created" docker network create -d overlay shop
create_on_shop client --constraint node.hostname==node1
create_on_shop g --mode global
join 4 manager
loses 1 2 3 4
for n in 3 4; do
    check "node$n is demoted" docker node demote "node$n"
    eventually "and leaves" on "$n" swarm leave
done
loses 1 2
[ -z "${GOALS:-}" ] || check "all goals are met" test "$missed" = 0
