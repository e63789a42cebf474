# shellcheck shell=bash disable=SC2034,SC2154
machines=1
stores[1]=${STORE:-}
mkdir "$work/disk"
mount -t tmpfs -o size=200m disk "$work/disk"
engine_flags=(--insecure-registry 192.0.2.254:5000 --data-root "$work/disk")
