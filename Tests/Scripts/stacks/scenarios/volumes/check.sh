# shellcheck shell=bash
# `waggle volume move` keeps all that files have, refuses what would lose data, and survives the loss of its manager.
declare work waggle
volume() { waggle_on 1 volume "$@"; }
inside() { docker exec db.1 sh -c "cd /data && $1"; }
# What a copy has to keep, from a node's disk.
contents() {
    tar -C "$work/$1/engine/data/volumes/${2:-data}/_data" -c --sort=name --numeric-owner --xattrs --format=posix \
        --pax-option=delete=atime,delete=ctime . | cksum
}
runs_only_on() { prints db.1 on "$1" ps && not prints db.1 on $((3 - $1)) ps && inside true; }

check "a wrong label is refused" refuses 'for example waggle.volumes=pinned' \
    docker service create -d --no-resolve-image -l waggle.volumes=yes box:1
check "node2 is paused" docker node update --availability pause node2
check "a service is created" docker service create -q --update-monitor 100ms --no-resolve-image --name db \
    --mount source=data,target=/data --stop-signal KILL box:1 sleep 9999
check "a paused node is refused" refuses node2 volume move db.1 node2
check "node2 is active" docker node update --availability active node2
(
    cd "$work/1/engine/data/volumes/data/_data" || exit
    head -c 20M /dev/urandom > large
    mkdir -m 2750 closed
    echo one > $'closed/odd \n\xff name'
    truncate -s 100M holes
    ln large twin
    ln -s /etc/passwd link
    mkfifo pipe
    mknod device c 1 3
    chown -hR 999:998 .
    chmod 4711 large
    /usr/bin/python3 -c 'import os; os.setxattr("large", "user.note", b"kept")'
)
first=$(contents 1)
eventually "the home is listed" prints '^db.1 +data +node1 +in use' volume ls
check "an unknown task is refused" refuses 'db.7' volume move db.7 node2
check "an unknown node is refused" refuses 'docker node ls' volume move db.1 nowhere
check "a worker refuses" refuses manager waggle_on 2 volume move db.1 node2
for n in 1 2; do
    on "$n" run -d --name reader --network none -v data:/data box:1 sleep 9999 > /dev/null
    check "a volume in use on node$n is refused" refuses "node$n: .*reader uses" volume move db.1 node2
    on "$n" rm -f reader > /dev/null
done
check "no refusal has stopped the task" test "$(docker service ps -q db | wc -l)" = 1

check "the network is slow" tc qdisc add dev port2 root tbf rate 10mbit burst 64k latency 50ms
for victim in command manager; do
    WAGGLE_SOCKET=$work/1/waggle.sock "$waggle" volume move db.1 node2 &> "$work/$victim" &
    mover=$!
    eventually "the copy has begun" grep copying "$work/$victim"
    if [ "$victim" = command ]; then kill "$mover"; else kill_daemon 1 && start_daemon 1; fi
    check "the move fails" not wait "$mover"
    eventually "without the $victim, the task runs at its old home" runs_only_on 1
done
tc qdisc delete dev port2 root

check "the task moves" prints 'db.1 runs on node2' volume move db.1 node2
check "it runs there" runs_only_on 2
check "source and copy are whole" test "$(contents 1) $(contents 2)" = "$first $first"
check "holes stay, and no staging place does" test "$(du -sm "$work/2/engine/data/volumes/data" | cut -f 1)" -le 21
check "the source is outdated" prints 'outdated on node1' volume ls
check "the task writes" inside 'echo new > note'

check "its home is drained" docker node update --availability drain node2
eventually "it does not start on the outdated data" prints outdated docker service ps --no-trunc db
check "a target with data is refused" refuses 'has data there' volume move db.1 node1
check "--replace moves it" volume move --replace db.1 node1
check "the new data is there" prints new inside 'cat note'
check "the earlier data is set aside" test "$(contents 1 "$(docker volume ls -qf name=replaced)")" = "$first"

check "the task writes" inside 'echo newer > note'
check "node2 is active" docker node update --availability active node2
check "--no-copy changes the home" volume move --no-copy db.1 node2
check "the task has that node's data" prints '^new$' inside 'cat note'
