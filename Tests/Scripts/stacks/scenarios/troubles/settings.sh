# shellcheck shell=bash disable=SC2034
machines=3
export WAGGLE_DNS_UPSTREAMS=192.0.2.254 WAGGLE_ENGINE_SECURITY=privileged
