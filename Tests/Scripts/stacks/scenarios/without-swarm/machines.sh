# shellcheck shell=bash
# Gives the nodes what the guides assume: podman with its resolver, systemd-resolved, and servers on their network.
declare images root waggle work
export images work waggle
helpers=()

stop_helpers() {
    local n
    for n in 1 2; do shows "$n" 'podman rm --all --force --time 0' > /dev/null || true; done
    runc --root "$work/runc" delete --force bundle 2> /dev/null || true
    kill "${helpers[@]}" "$(cat "$work/resolved.pid")" 2> /dev/null || true
    grep -o " $work/[12]/podman/[^ ]*" /proc/self/mounts | sort -r | xargs -r umount -l || true
    umount /etc
    stop_nodes
}
trap stop_helpers EXIT

# A runtime calls /usr/bin/waggle without variables, in its node's network namespace.
mkdir /run/bin
cat > /run/bin/waggle << END
#!/bin/sh
WAGGLE_SOCKET=$work/\$(/bin/ip netns identify | /usr/bin/tr -dc 0-9)/waggle.sock exec "$waggle" "\$@"
END
cat > "$work/bin/podman" << 'END'
#!/bin/sh
own=${WAGGLE_SOCKET%/*}/podman
exec /usr/bin/podman --root "$own/data" --runroot "$own/run" --tmpdir "$own/tmp" --network-config-dir "$own/networks" \
    --storage-driver vfs --cgroup-manager cgroupfs --events-backend file --runtime runc "$@"
END
cat > /etc/containers/containers.conf << END
[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
[network]
network_backend = "netavark"
[engine]
helper_binaries_dir = ["$images"]
END
# No systemd runs here. The file in /run is the one in which networkd keeps an interface's name server.
cat > "$work/bin/systemctl" << 'END'
#!/bin/sh
mkdir -p /run/systemd/netif/links
printf 'ADMIN_STATE=configured\nOPER_STATE=routable\nDNS=192.0.2.254\nLLMNR=no\n' \
    > "/run/systemd/netif/links/$(ip -o link show eth0 | cut -d: -f1)"
"$images/$2" > "$work/resolved.log" 2>&1 &
echo $! > "$work/resolved.pid"
END
chmod +x /run/bin/waggle "$work"/bin/{podman,systemctl}
mount -t overlay -o lowerdir=/run/bin:/usr/bin overlay /usr/bin
id systemd-resolve &> /dev/null || useradd --system --no-log-init systemd-resolve

for host in 21 22 253; do ip address add "192.0.2.$host/24" dev lan; done
for host in 253 254; do
    "$images/dnsmasq" -d -C /dev/null -R -h -z -a "192.0.2.$host" "--host-record=www.example.net,198.51.100.$host" \
        '--address=/#/' 2> /dev/null &
    helpers+=($!)
done
mkdir "$work/www"
touch "$work/www/health"
serve() {
    busybox httpd -f -p "$1" -h "$work/www" &
    helpers+=($!)
}
serve 192.0.2.21:8080
serve 192.0.2.21:5432
for n in 1 2; do check "podman has busybox on node$n" shows "$n" "podman import -c 'ENV PATH=/bin' $images/busybox.tar busybox"; done
cp "$root/docs/reference/waggle-hook.json" "$work"
