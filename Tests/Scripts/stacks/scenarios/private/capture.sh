# shellcheck shell=bash
# Captures what passes between the nodes.
declare work
start_capture() {
    : > "$work/capturing"
    timeout 5m tcpdump -Z root -Ui lan --immediate-mode -w "$work/capture" 2> "$work/capturing" &
    capture=$!
    eventually "the link is captured" grep listening "$work/capturing"
}
end_capture() {
    kill "$capture"
    wait "$capture" || true
}
is_captured() { grep -qa "$1" "$work/capture"; }
