# shellcheck shell=bash disable=SC2034
# The scenario starts machines of its own.
machines=0
