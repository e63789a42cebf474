# shellcheck shell=bash disable=SC2034
# The image has 2 GB, which vfs would copy for each container.
stores=()
engine_flags=(--storage-driver overlay2)
export WAGGLE_ENGINE_DEVICES=/dev/net/tun
