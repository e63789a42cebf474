#!/bin/sh
# Delay, jitter and loss on a test host's link, for kernels without netem. Needs root, vde-switch and vde-wirefilter.
#
#   delay.sh PORT MS [JITTER [LOSS]]    # the first call inserts the delay; later ones change it
#   delay.sh PORT off                   # puts the link back on its bridge, and ends both processes
#
# PORT is the bridge's end of the host's veth pair; run this in the namespace of that bridge. MS, JITTER (+/- ms) and
# LOSS (%) hold for each direction, so the round trip between two hosts is twice the sum of their MS. Order is kept.
# Measure the round trip under load: it grows when the CPUs are busy.
set -eu
port=$1 ms=$2 jitter=${3:-0} loss=${4:-0}
dir=${DELAY_DIR:-/run/delay}/$port

if [ "$ms" = off ]; then
    cat "$dir"/*.pid | xargs kill
    ip link set dev "$port" master "$(cat "$dir/bridge")"
    for link in "a$port" "b$port" "d$port"; do ip link del dev "$link"; done
    exec rm -r "$dir"
fi
if [ ! -d "$dir" ]; then
    mkdir -p "$dir"
    basename "$(ip -o link show dev "$port" | sed 's/.* master \([^ ]*\).*/\1/')" > "$dir/bridge"
    ip link add name "d$port" up type bridge forward_delay 0
    for tap in "a$port" "b$port"; do
        ip tuntap add dev "$tap" mode tap
        ip link set dev "$tap" txqueuelen 20000 up
    done
    ip link set dev "a$port" master "d$port"
    ip link set dev "b$port" master "$(cat "$dir/bridge")"
    vde_switch --daemon --hub --tap "a$port" --sock "$dir/hub" --pidfile "$dir/hub.pid" < /dev/null > "$dir/log" 2>&1
    # wirefilter ends with its standard input, so it gets a pipe that it holds open itself.
    mkfifo "$dir/input"
    setsid wirefilter -v "$dir/hub:tap://b$port" -M "$dir/control" <> "$dir/input" >> "$dir/log" 2>&1 &
    echo $! > "$dir/filter.pid"
    for _ in $(seq 100); do [ -S "$dir/control" ] || sleep 0.1; done
    ip link set dev "$port" master "d$port"
fi
python3 - "$dir/control" "delay $ms+$jitter" "loss $loss" << 'END'
import socket, sys
with socket.socket(socket.AF_UNIX) as control:
    control.settimeout(10)
    control.connect(sys.argv[1])
    for line in sys.argv[2:]:
        control.sendall(line.encode() + b'\n')
        said = b''
        while b'1000 ' not in said:
            said += control.recv(4096) or sys.exit(f'delay.sh: wirefilter refuses "{line}"')
END
