# shellcheck shell=bash disable=SC2034
machines=2
engine_flags=(--dns 192.0.2.254)
# Both nodes have the same dockerd; ENGINES=newest chooses Debian sid's.
stores=([1]="${ENGINES:-}" [2]="${ENGINES:-}")
