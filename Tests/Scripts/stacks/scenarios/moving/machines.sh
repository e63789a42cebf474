# shellcheck shell=bash disable=SC2016,SC2034
# Starts three machines with dockerd and Waggle, and has the commands of a move.
declare root waggle work
declare -a engines inits

mkdir "$work"/{bin,runs}
ln -s "$waggle" "$work/bin/waggle"
ln -s "$PWD/../moving/systemctl" "$(command -v docker)" "$work/bin/"
tools=$work/bin:$PATH lock=--autolock
[ "${DOCKERD:-}" != system ] || tools=$work/bin:/usr/sbin:/usr/bin:/sbin:/bin lock=
echo "dockerd: $(PATH=$tools dockerd --version)"

inside() { nsenter -t "${inits[$1]}" --mount --net --uts --pid env -u DOCKER_HOST "PATH=$tools" "${@:2}"; }
docker() { inside 1 docker "$@"; }

mkdir -p "$work"/box/{bin,www/cgi-bin}
cp /bin/busybox "$work/box/bin/"
for applet in sh cat httpd wget sleep nslookup; do ln -s busybox "$work/box/bin/$applet"; done
printf '#!/bin/sh\nrow=$(wget -qO- http://db/row) && printf "\\n%%s\\n" "$row"\n' > "$work/box/www/cgi-bin/row"
chmod +x "$work/box/www/cgi-bin/row"
tar -C "$work/box" -cf "$work/box.tar" .

trap 'kill -KILL "${inits[@]}" "${engines[@]}"; wait 2> /dev/null; rm -rf "$work"' EXIT
for n in 1 2 3; do
    mkdir -p "$work/$n/files"
    [ "$n$lock" != 1--autolock ] || ln -s "$root/.build-tools/newest" "$work/1/newest"
    ln -s waggle.log "$work/$n/log"
    echo '{"insecure-registries": ["192.0.2.254:5000"], "default-address-pools": [{"base": "192.168.208.0/20", "size": 24}]}' > "$work/$n/daemon.json"
    unshare --mount --net --uts --pid --fork --mount-proc --kill-child ../moving/machine "node$n" "$work/$n" 2> /dev/null &
    eventually "node$n has booted" test -e "$work/$n/booted"
    inits[n]=$(pgrep -P $!)
    ip link add "port$n" up master lan type veth peer name eth0 netns "${inits[n]}"
    printf '%s\n' "address add 192.0.2.$n/24 dev eth0" 'link set eth0 up' | inside "$n" ip -batch -
    inside "$n" systemctl restart waggle.service
    inside "$n" systemctl start docker.service
    inside "$n" docker import "$work/box.tar" box > /dev/null
    inside "$n" docker tag box 192.0.2.254:5000/private
done

# Where each task runs: `db.1 node2`.
places() { docker service ps -f desired-state=running --format '{{.Name}} {{.Node}} {{.CurrentState}}' "$@" | grep Running | cut -d' ' -f1,2 | sort; }
runs() { [ "$(places "${@:2}" | wc -l)" -eq "$1" ]; }
# Runs a command in a task: in_task NAME NODE COMMAND...
in_task() { inside "${2#node}" docker exec "$(inside "${2#node}" docker ps -q -f "name=$1.")" "${@:3}"; }

# Saves the swarm to a file of this name, and puts the other nodes' token into another.
save() {
    check "the swarm is saved" inside 1 waggle import save "$work/$1" --key-file "$work/key"
    grep -o 'SWMTKN-[^ ]*' "$work/output" | sort -u > "$work/token"
}
import=(waggle setup --yes --import "$work/swarm" --key-file "$work/key")
join=(waggle setup --yes --join "$work/token" 192.0.2.1:2377)
start_joining() {
    joining=()
    for n; do
        inside "$n" "${join[@]}" &> "$work/$n/setup" &
        joining+=($!)
        eventually "node$n waits for the manager" grep -q '^Waiting' "$work/$n/setup"
    done
}
have_joined() { for pid in "${joining[@]}"; do wait "$pid" || { cat "$work"/?/setup; return 1; }; done; }
go_back() {
    joining=()
    for n in 1 2 3; do
        inside "$n" waggle setup --undo --unpark --yes "$@" &> "$work/$n/setup" &
        joining+=($!)
    done
}
