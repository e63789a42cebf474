# shellcheck shell=bash
# A manager that loses its role or its leader while `waggle doctor` runs there blames no other node for its failed calls.
declare work

# Runs a command while node2's doctor waits for the nodes' reports.
interrupt() {
    local before doctor
    before=$(nft list table inet slow)
    waggle_on 2 doctor --json > "$work/report" &
    doctor=$!
    sleep 0.7
    # The rule has counted a query once node1 examines its upstream.
    while [ "$(nft list table inet slow)" = "$before" ]; do
        kill -0 "$doctor" || return
        sleep 0.05
    done
    "$@" || return
    wait "$doctor" || true
}
findings_are() { prints "^$1\$" jq -r '[.findings[] | select(.check != "upstreams") | .node + ":" + .check] | join(" ")' "$work/report"; }
is_examining() { { waggle_on 2 doctor --json || true; } | jq -e '.nodes == ["node1", "node2"] and all(.unchecked[]; .check != "node")'; }
promote() {
    check "node2 is promoted" docker node promote node2
    eventually "it examines both nodes" is_examining
}

check "a silent upstream makes each examination slow" nft 'table inet slow { chain in { type filter hook input priority 0; udp dport 53 counter drop; }; }'
# On a busy machine, the reports may arrive before the demotion does.
for _ in 1 2 3 4 5 6; do
    promote
    check "it is demoted meanwhile" interrupt docker node demote node2
    check "node1 is not blamed" findings_are ''
    eventually "node2 is a worker" refuses 'not a swarm manager' on 2 node ls
    ! grep -q 'only a manager' "$work/report" || break
done
check "the report says what is unknown" grep 'only a manager can examine them' "$work/report"
promote
check "its log has the leader's name, and no number" not grep -E ' manager=[0-9]' "$work/2/log"
check "its link to the leader is cut meanwhile" interrupt at 2 nft \
    'table inet cut { chain in { type filter hook input priority 0; iif eth0 tcp dport 2377 drop; iif eth0 tcp sport 2377 drop; }; }'
check "the report has the closed port and the lost quorum" findings_are 'node1:managerPort node2:quorum'
