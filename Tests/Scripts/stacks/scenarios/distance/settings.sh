# shellcheck shell=bash disable=SC2034
# With SHORT=1, the managers in several regions are left out.
machines=4
[ -z "${SHORT:-}" ] || machines=2
