# shellcheck shell=bash
# Times an export and an import beside plain tar, a rollback beside a deploy, and a scrape of many services.
declare work
declare -a daemons
megabytes=${MEGABYTES:-1000}

seconds() {
    local start=$EPOCHREALTIME
    "$@" > "$work/output" 2>&1 || give_up "$*" >&2
    awk "BEGIN { printf \"%.2f\", $EPOCHREALTIME - $start }"
}
figure() { awk "BEGIN { printf \"figure: $1: %.2f s, %.2f s for $3; ratio %.2f, goal $5\n\", $2, $4, $2 / $4 }"; }
peak() { awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/${daemons[$1]}/status"; }
ticks() { awk '{ print $14 + $15 }' "/proc/${daemons[1]}/stat"; }

on 2 volume create data > /dev/null
files=$(docker -H "unix://$work/2/engine/engine.sock" volume inspect -f '{{.Mountpoint}}' data)
for n in $(seq 10); do head -c "$((megabytes / 10))M" /dev/urandom > "$files/$n"; done
sync
before=("$(peak 1)" "$(peak 2)")
plain=$(seconds eval "tar -C '$files' -c . | cat > '$work/plain.tar'")
own=$(seconds eval "waggle_on 1 volume export data > '$work/data.tar'")
figure "an export of $megabytes MB from another node" "$own" "tar through a pipe" "$plain" 1.5
rm "$work/plain.tar"
mkdir "$work/copy"
sync
plain=$(seconds eval "tar -C '$work/copy' -x < <(cat '$work/data.tar') && sync -f '$work/copy'")
own=$(seconds eval "waggle_on 1 volume import copy --node node2 < '$work/data.tar'")
figure "its import" "$own" "tar through a pipe, and a sync" "$plain" 1.5
echo "figure: they add $(($(peak 1) - before[0])) MB to the manager's peak of memory, and $(($(peak 2) - before[1])) MB to the node's; goal 50"

mkdir "$work/shop"
cd "$work/shop" || exit
echo services: > compose.yaml
for n in 1 2 3 4 5; do echo "  s$n: {image: 'box:1', command: sleep 9999, stop_signal: SIGKILL, environment: [RELEASE]}"; done >> compose.yaml
RELEASE=1 check "a project is deployed" waggle_on 1 deploy
plain=$(RELEASE=2 seconds waggle_on 1 deploy)
figure "a rollback of five services" "$(seconds waggle_on 1 project rollback)" "their changed deploy" "$plain" 1.0

for n in $(seq 1000); do
    echo "url = http://waggle/services/create"
    echo "json = \"{\\\"Name\\\": \\\"s$n\\\", \\\"TaskTemplate\\\": {\\\"ContainerSpec\\\": {\\\"Image\\\": \\\"box:1\\\"}, \\\"Placement\\\": {\\\"Constraints\\\": [\\\"node.hostname==none\\\"]}}}\""
    echo "unix-socket = $work/1/waggle.sock"
    [ "$n" -eq 1000 ] || echo next
done > "$work/requests"
check "1,000 services are created" curl -s -K "$work/requests"
check "the metrics have them" prints '^1005$' eval 'at 1 curl -s 127.0.0.1:9353/metrics | grep -c ^waggle_service_replicas_desired'
start=$(ticks)
at 1 curl -s '127.0.0.1:9353/metrics?[1-20]' > /dev/null
echo "figure: a scrape with 1,000 services takes $((($(ticks) - start) / 2)) ms of CPU; goal 50"
