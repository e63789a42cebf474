# shellcheck shell=bash disable=SC2034
machines=3
export LAYERS=shared WAGGLE_METRICS_LISTEN=0.0.0.0:9353
