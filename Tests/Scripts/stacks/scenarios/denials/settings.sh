# shellcheck shell=bash disable=SC2034
# With FROM set to an earlier build, the first restarts are a rolling upgrade. With GOALS=1, a gap beyond its goal fails.
current=$waggle
waggle=${FROM:-$waggle}
machines=3
