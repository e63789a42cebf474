# shellcheck shell=bash
# For benchmarks: a swarm of the manager `one` and the worker `two`, with the executable of the first argument.
WAGGLE_BIN=$(realpath "$1")
cd "$(dirname "$0")/../.." || exit
export WAGGLE_BIN PATH=$PWD/.build-tools/bin:$PATH LC_ALL=C

declare work
# shellcheck source=/dev/null
source fixtures/demo/nodes
# shellcheck disable=SC2034
nodes=(one two)
start_engines alone
start_daemons

on() { docker -H "unix://$work/$1.sock" "${@:2}"; }
at_engine() { docker -H "unix://$work/$1.engine/engine.sock" "${@:2}"; }
median() { sort -n | awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)] }'; }

milliseconds() {
    local begun=${EPOCHREALTIME/./}
    "$@" > /dev/null || fail "$* has failed"
    echo $(((${EPOCHREALTIME/./} - begun) / 1000))
}

# What runs after each measurement.
between() { :; }

# Runs the functions `engine` and `ours` in turn, and judges the median ratio: compare WHAT PAIRS GOAL.
compare() {
    local ratio first second
    for _ in $(seq "$2"); do
        first=$(milliseconds engine)
        between
        second=$(milliseconds ours)
        between
        echo "$first $second"
    done > "$work/times"
    ratio=$(awk '{ printf "%.2f\n", $2 / $1 }' "$work/times" | median)
    echo "$1: $(cut -d ' ' -f 2 "$work/times" | median) ms; the engine alone $(cut -d ' ' -f 1 "$work/times" | median) ms," \
        "ratio $ratio (goal: at most $3)"
    awk "BEGIN { exit !($ratio <= $3) }"
}

on one swarm init --advertise-addr 192.0.2.1 > /dev/null
on two swarm join --token "$(on one swarm join-token -q worker)" 192.0.2.1:2377 > /dev/null
