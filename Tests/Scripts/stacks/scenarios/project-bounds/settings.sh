# shellcheck shell=bash
export machines=3
# shellcheck disable=SC2034 # nodes.sh reads it.
engine_flags=(--default-network-opt bridge=com.docker.network.bridge.host_binding_ipv4=127.0.0.1)
