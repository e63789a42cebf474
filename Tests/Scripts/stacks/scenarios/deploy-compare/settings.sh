# shellcheck shell=bash
export WAGGLE_ENGINE_DEVICES=/dev/fuse
export WAGGLE_ENGINE_SECURITY=privileged,seccomp=unconfined,apparmor=unconfined,label=disable
