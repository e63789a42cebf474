# shellcheck shell=bash disable=SC2034
machines=3
# No server answers there.
export WAGGLE_DNS_UPSTREAMS=192.0.2.254:5300
export WAGGLE_DNS_EXTERNAL_ZONE=swarm.example.com WAGGLE_DNS_EXTERNAL_RATE_LIMIT=50
