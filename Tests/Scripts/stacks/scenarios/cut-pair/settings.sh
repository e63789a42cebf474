# shellcheck shell=bash disable=SC2034
machines=3
