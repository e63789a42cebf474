# shellcheck shell=bash
export machines=3 WAGGLE_DNS_UPSTREAMS=192.0.2.254
