# shellcheck shell=bash disable=SC2034
machines=2
engine_flags=(--dns 192.0.2.254)
