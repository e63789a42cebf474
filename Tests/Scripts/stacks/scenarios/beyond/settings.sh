# shellcheck shell=bash
export WAGGLE_ENGINE_DEVICES=/dev/fuse
# By default, ports answer at no IPv6 address but ::1.
export WAGGLE_OVERLAY_PUBLISH=0.0.0.0/0,2001:db8::/64
