# shellcheck shell=bash
export WAGGLE_DNS_UPSTREAMS=192.0.2.254
