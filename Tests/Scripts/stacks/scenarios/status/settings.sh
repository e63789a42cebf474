# shellcheck shell=bash disable=SC2034
machines=2
export WAGGLE_DNS_UPSTREAMS=192.0.2.254
