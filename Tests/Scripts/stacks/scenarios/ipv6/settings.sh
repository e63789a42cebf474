# shellcheck shell=bash
export machines=2
export WAGGLE_OVERLAY_OUTBOUND_IPV6=true WAGGLE_DNS_EXTERNAL_ZONE=swarm.test WAGGLE_DNS_EXTERNAL_LISTEN='[::]:5353'
export WAGGLE_DNS_UPSTREAMS=2001:db8::fe
