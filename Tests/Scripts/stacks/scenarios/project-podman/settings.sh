# shellcheck shell=bash disable=SC2034
export machines=3
declare -a stores
stores[2]=podman
