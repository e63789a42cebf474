# shellcheck shell=bash
# Emulated guests for the scenarios. Guest N is nodeN at 192.0.2.N and sees $work/share at /mnt. The guests and a
# client at 192.0.2.254 share a bridge in a network namespace with no other interface, so nothing leads out.
#
# shellcheck disable=SC2016 # The guests expand the variables of their commands.
# `image` is the directory of make-image, `work` one for this scenario, and `space` the namespace's name.
# `kinds[N]` is `apparmor`, `old`, `newest` or `arm64` for a guest that is no plain Debian 13.
# `is_shared` is set after the first scenario on these guests, which has booted them and made their swarm.
declare here image is_shared root work space
declare -a kinds
output=$work/output

# Runs a program beside the guests.
client() { ip netns exec "$space" "$@"; }

ssh_options() {
    printf '%s\n' "IdentityFile $image/key" 'User root' 'BatchMode yes' 'StrictHostKeyChecking no' 'LogLevel error' \
        'UserKnownHostsFile /dev/null' 'KexAlgorithms curve25519-sha256' 'ConnectTimeout 30' 'ServerAliveInterval 20'
}

# Runs a shell command in a guest: on N COMMAND.
on() { client ssh -n -F "$work/ssh" "192.0.2.$1" "set -e; $2"; }

make_network() {
    ssh_options > "$work/ssh"
    ip netns add "$space"
    printf '%s\n' 'link set lo up' 'link add lan up type bridge' 'address add 192.0.2.254/24 dev lan' | client ip -batch -
    for n in 1 2; do
        client ip tuntap add "tap$n" mode tap
        client ip link set "tap$n" master lan up
    done
}

# Makes what a kind of guest needs, unless an earlier scenario has.
prepare() (
    flock 9
    [ "$1" != arm64 ] || [ -e "$image/arm64.raw" ] || "$here/make-arm64" "$image"
    [ ! -e "$image/$1/modules.raw" ] || return 0
    case $1 in
        old) "$here/make-kernel" "$image/$1" bullseye:amd64 linux-image-amd64 ;;
        newest) "$here/make-kernel" "$image/$1" sid:amd64 linux-image-amd64 ;;
        arm64) "$here/make-kernel" "$image/$1" sid:arm64 linux-image-arm64-16k ;;
    esac
) 9> "$image/lock"

# Powers guests on, with the disks that they had, and waits until they have booted.
boot() {
    local n masks tuning kind kernel disk emulator more
    # These take minutes under emulation; dockerd loads its own AppArmor profile.
    masks=$(printf ' systemd.mask=%s.service' user@ ldconfig systemd-{hwdb,journal-catalog}-update serial-getty@ttyAMA0 \
        modprobe@{drm,efi_pstore,configfs,fuse})
    # Hardening and self-tests that only cost time here.
    tuning='mitigations=off norandmaps init_on_alloc=0 cryptomgr.notests'
    # The kernel must not use cmpxchg16b: it has crashed right after that instruction under QEMU 7.2.
    # Without room for a second processor, QEMU makes atomic instructions plain ones. They are then no memory barriers,
    # and a guest can miss an interrupt of its disk for good.
    for n; do
        [ ! -e "$work/node$n.pid" ] || [ -z "$is_shared" ] || continue
        kind=${kinds[n]:-plain} kernel=$image disk=disk.raw emulator=(x86_64 -cpu Westmere) more=()
        local words="console=ttyS0 clearcpuid=cx16"
        prepare "$kind"
        [ "$kind" != arm64 ] || disk=arm64.raw emulator=(aarch64 -M virt -cpu neoverse-n1) words=console=ttyAMA0
        [ "$kind" = apparmor ] || words+=" systemd.mask=apparmor.service"
        [ ! -e "$image/$kind" ] || kernel=$image/$kind more=(-drive "file=$image/$kind/modules.raw,if=virtio,format=raw,readonly=on")
        [ -e "$work/node$n.qcow2" ] || qemu-img create -q -f qcow2 -F raw -b "$image/$disk" "$work/node$n.qcow2"
        client "$root/.build-tools/bin/qemu-system-${emulator[0]}" "${emulator[@]:1}" -accel tcg -smp 1,maxcpus=2 -m 2048 \
            -nodefaults -display none -daemonize -pidfile "$work/node$n.pid" -serial "file:$work/node$n.log" \
            -kernel "$kernel/vmlinuz" -initrd "$kernel/initrd.img" \
            -append "root=/dev/vda rw quiet $tuning $words nr_cpus=1 net.ifnames=0 systemd.hostname=node$n$masks" \
            -drive "file=$work/node$n.qcow2,if=virtio" "${more[@]}" -device virtio-rng-pci \
            -virtfs "local,path=$work/share,mount_tag=share,security_model=none,readonly=on" \
            -netdev "tap,id=lan,ifname=tap$n,script=no,downscript=no" \
            -device "virtio-net-pci,netdev=lan,mac=52:54:00:00:00:0$n,romfile="
    done
    for n; do
        eventually "node$n has booted" has_booted "$n" none
        # Debian sid's kernel switches processes every 0.7 ms, which is about what a switch takes under emulation.
        [[ ${kinds[n]:-} != @(newest|arm64) ]] ||
            on "$n" 'cd /sys/kernel/debug/sched && echo 20000000 > base_slice_ns && echo NO_HRTICK > features'
    done
}

# Whether a guest is up, after another boot than this one: has_booted N BOOT_ID.
has_booted() {
    on "$1" "! grep -q $2 /proc/sys/kernel/random/boot_id" && on "$1" 'systemctl is-system-running --wait | grep -E "running|degraded"'
}

restart_machine() {
    local before
    before=$(on "$1" 'cat /proc/sys/kernel/random/boot_id')
    on "$1" 'systemctl reboot' || true
    eventually "node$1 has rebooted" has_booted "$1" "$before"
}

cut_power() {
    local n pid
    for n; do
        pid=$(cat "$work/node$n.pid" 2> /dev/null) || continue
        if grep -qsa "node$n.qcow2" "/proc/$pid/cmdline"; then
            kill -KILL "$pid"
            # The disk stays locked until the last thread has ended.
            while grep -qs '^State:.[^Z]' "/proc/$pid"/task/*/status; do sleep 0.2; done
        fi
        rm -f "$work/node$n.pid"
    done
}

# Ends the scenario unless a command succeeds: check WHAT COMMAND...
check() {
    "${@:2}" > "$output" 2>&1 || give_up "$1"
    echo "ok $((SECONDS / 60)) min: $1"
}

# The same for a command that succeeds within ten minutes; emulation is slow.
eventually() {
    local end=$((SECONDS + 600))
    until "${@:2}" > "$output" 2>&1; do
        [ "$SECONDS" -lt "$end" ] || give_up "$1"
        sleep 2
    done
    echo "ok $((SECONDS / 60)) min: $1"
}

give_up() {
    echo "FAILED: $1"
    tail -n 20 "$output"
    for n in 1 2; do
        [ ! -e "$work/node$n.pid" ] || on "$n" 'journalctl -n 30 --no-pager -u waggle -u docker' || true
    done
    exit 1
}

# Runs a function for both guests side by side: for_both FUNCTION.
for_both() {
    local n pids=()
    for n in 1 2; do
        output=$work/output$n "$1" "$n" &
        pids+=($!)
    done
    for n in "${pids[@]}"; do wait "$n"; done
}

not() { ! "$@"; }

# Whether a web server answers the client: answers ADDRESS:PORT.
answers() { client curl --noproxy '*' -fs -m 5 "http://$1/hostname"; }

# Installs the package, the current client, and an image `nginx` that is busybox's web server.
# `installer` is another command that installs Waggle.
install_package() {
    local n
    [ -z "$is_shared" ] || return 0
    for n; do
        check "node$n installs the package" on "$n" '
            [ "$(uname -m)" != x86_64 ] || install /mnt/docker /usr/local/bin/
            before=$(systemctl show -p MainPID docker)
            '"${installer:-apt-get install -y -qq /mnt/waggle.deb}"'
            [ "$(systemctl show -p MainPID docker)" = "$before" ]
            waggle status
            mkdir -p /tmp/box/bin && cp /usr/bin/busybox /tmp/box/bin/ && ln -s busybox /tmp/box/bin/sh
            tar -C /tmp/box -c . | docker import -c "CMD [\"/bin/busybox\", \"httpd\", \"-f\", \"-h\", \"/etc\"]" - nginx
            docker tag nginx nginx:1.27'
    done
}

# Runs `waggle setup` on guests and makes them a swarm with a service on each, published at port 8080.
make_swarm() {
    local n
    [ -z "$is_shared" ] || return 0
    for n; do check "node$n is set up" on "$n" 'waggle setup --yes'; done
    check "the swarm is created" on 1 'docker swarm init && docker network create -d overlay shop'
    if [ $# -gt 1 ]; then check "node2 joins" on 2 "$(on 1 'docker swarm join-token worker | grep docker')"; fi
    check "a service is created" on 1 'docker service create -d --name web --network shop -p 8080:80 --mode global --stop-signal KILL nginx'
    for n; do eventually "node$n answers" answers "192.0.2.$n:8080"; done
}
