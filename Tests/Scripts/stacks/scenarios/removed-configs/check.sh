# shellcheck shell=bash
# A manager's memory follows what the swarm has, and not what it once had.
declare work
declare -a daemons

megabytes() { awk '/^RssAnon:/ { print int($2 / 1024) }' "/proc/${daemons[1]}/status"; }
# Creates a config of 400 KB, and removes it, so many times.
replace() {
    local api=(curl -fsS --unix-socket "$work/1/waggle.sock")
    for _ in $(seq "$1"); do
        "${api[@]}" --json "@$work/body" http://node1/configs/create && "${api[@]}" -X DELETE http://node1/configs/site || return
    done
}

check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
# Each arena but the first begins at a multiple of 64 MB, as another mapping may by chance. By default there are 8 for each core.
check "its threads share few arenas" test "$(grep -cE '^[0-9a-f]+[048c]000000-\S+ rw-p 0+ 00:00 0 *$' "/proc/${daemons[1]}/maps")" -lt 7
echo "{\"Name\": \"site\", \"Data\": \"$(head -c 400000 /dev/urandom | base64 -w 0)\"}" > "$work/body"
# These fill the end of the log, which a manager keeps for others that lag.
check "160 MB of configs come and go" replace 400
before=$(megabytes)
check "and another 160 MB" replace 400
echo "figure: the manager has $before MB, and then $(megabytes) MB"
check "it has not kept them" test "$(megabytes)" -lt $((before + 80))
