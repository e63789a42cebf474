# shellcheck shell=bash
export WAGGLE_ENGINE_DEVICES=/dev/fuse
