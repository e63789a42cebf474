# shellcheck shell=bash disable=SC2034
machines=3
export WAGGLE_DNS_EXTERNAL_ZONE=swarm.example.com
