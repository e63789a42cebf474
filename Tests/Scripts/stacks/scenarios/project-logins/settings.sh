# shellcheck shell=bash disable=SC2034
engine_flags=(--insecure-registry 192.0.2.254:5000)
