# shellcheck shell=bash disable=SC2034
declare work
machines=3
stores=([2]=newest [3]=podman)
engine_flags=(--insecure-registry 192.0.2.254:5000)
export CONTAINERS_REGISTRIES_CONF=$work/registries.conf
printf '[[registry]]\nlocation = "192.0.2.254:5000"\ninsecure = true\n' > "$CONTAINERS_REGISTRIES_CONF"
