# shellcheck shell=bash
# `waggle volume move` keeps all that files have, refuses what would lose data, and survives the loss of its manager.
declare work waggle
volume() { waggle_on 1 volume "$@"; }
inside() { docker exec db.1 sh -c "cd /data && $1"; }
# What a copy has to keep, from a node's disk.
contents() {
    tar -C "$work/$1/engine/data/volumes/${2:-data}/_data" -c --sort=name --numeric-owner --xattrs --format=posix \
        --xattrs-exclude=security.selinux --pax-option=delete=atime,delete=ctime . | cksum
}
runs_only_on() { prints db.1 on "$1" ps && not prints db.1 on $((3 - $1)) ps && inside true; }

check "tasks fail over, until the default is set again" volume default failover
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
    # An ACL for the user 4001, in the kernel's format; the file in `closed` must not inherit it.
    /usr/bin/python3 -c 'import os, struct
rules = [(1, 7, -1), (2, 6, 4001), (4, 5, -1), (16, 7, -1), (32, 0, -1)]
acl = struct.pack("I", 2) + b"".join(struct.pack("HHi", *rule) for rule in rules)
for name, kind in ("holes", "access"), ("closed", "access"), ("closed", "default"), ("pipe", "access"):
    os.setxattr(name, "system.posix_acl_" + kind, acl)'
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

# Prints the SELinux label of a node's volume, after it has set the second argument.
label() {
    /usr/bin/python3 -c 'import os, sys
for label in sys.argv[2:]: os.setxattr(sys.argv[1], "security.selinux", label.encode())
print(os.getxattr(sys.argv[1], "security.selinux"))' "$work/$1/engine/data/volumes/data/_data" "${@:2}"
}
check "the target has an SELinux label" label 2 system_u:object_r:container_file_t:s0
check "the task moves" prints 'db.1 runs on node2' volume move db.1 node2
check "it runs there" runs_only_on 2
check "the copy has that label" prints container_file_t label 2
check "source and copy are whole" test "$(contents 1) $(contents 2)" = "$first $first"
check "holes stay, and no staging place does" test "$(du -sm "$work/2/engine/data/volumes/data" | cut -f 1)" -le 21
check "the source is outdated" prints 'outdated on node1' volume ls
check "the task writes" inside 'echo new > note'

check "its home is drained" docker node update --availability drain node2
eventually "it does not start on the outdated data" prints outdated docker service ps --no-trunc db
check "it moves onto the outdated copy" prints 'docker volume rm data.replaced-' volume move db.1 node1
check "the new data is there" prints new inside 'cat note'
check "the earlier data is set aside" test "$(contents 1 "$(docker volume ls -qf name=replaced)")" = "$first"

check "the task writes" inside 'echo newer > note'
check "node2 is active" docker node update --availability active node2
check "--no-copy changes the home" prints 'warning: .* is outdated' volume move --no-copy db.1 node2
check "the task has that node's data" prints '^new$' inside 'cat note'

create() { docker service create -d --no-resolve-image --stop-signal KILL --name "$@"; }
check "the failover of an unpinned task is predicted" refuses 'without its data in data on node2' \
    waggle_on 1 plan node update --availability drain node2
check "a changed mount is predicted" refuses 'without its data in data' \
    waggle_on 1 plan service update --no-resolve-image --mount-add source=new,target=/data db
check "node2 is drained" docker node update --availability drain node2
eventually "the failover is a problem" refuses 'db.1 has started on node1' waggle_on 1 doctor
check "node2 is active" docker node update --availability active node2
check "the task returns" volume move --no-copy db.1 node2
check "the problem has ended" not refuses 'waggle volume' waggle_on 1 doctor

check "volumes are pinned by default" prints pinned volume default pinned
check "a backup job is created" create dump --mode replicated-job -l waggle.schedule=@yearly \
    --mount source=data,target=/data,ro --mount source=dumps,target=/dumps box:1 sh -c 'cat /data/note >> /dumps/all'
check "it runs" waggle_on 1 jobs run dump
eventually "it has read the data" prints '^new$' cat "$work/2/engine/data/volumes/dumps/_data/all"
check "the plan names both writers" refuses 'again.1 would wait: .*db writes' \
    waggle_on 1 plan service create --no-resolve-image --name again --mount source=data,target=/data box:1 sleep 9999
check "a target with other data is refused" refuses 'has data there' volume move db.1 node1
check "--replace moves it" volume move --replace db.1 node1
check "the job's volume has gone along" prints '^new$' cat "$work/1/engine/data/volumes/dumps/_data/all"

check "the services stop" docker service scale -d db=0
check "the job is removed" docker service rm dump
for n in 1 2; do eventually "node$n has no container" not prints . on "$n" ps -aq; done
check "a prune keeps the data" prints 'kept data,' docker volume prune -af
check "but not the source of a move" prints '^data$' on 2 volume prune -af
check "the volume is removed on purpose" docker volume rm data
check "the service starts" docker service scale -d db=1
eventually "its task waits" prints 'waggle volume accept db.1' docker service ps --no-trunc db
check "the operator accepts that" volume accept db.1
eventually "it starts afresh" runs_only_on 1

check "the default's pin stays while the service writes" refuses 'volume default failover' volume unpin db
check "the service is scaled" docker service scale -d db=2
check "its first volume stays pinned" prints '^db.1 .*pinned' volume ls
check "the service is removed" docker service rm db
eventually "it is gone" not prints db docker service ls
check "a command ends the pin" prints 'data is no longer pinned' volume unpin db
check "it has ended" not prints '^db.1 .*pinned' volume ls
check "an unknown service is refused" refuses 'no task' volume unpin nosuch

cat > "$work/apart.yml" << END
services:
  db: {image: "box:1", command: sleep 999, volumes: ["rows:/a"], deploy: {placement: {constraints: [node.hostname==node1]}}}
  web: {image: "box:1", command: sleep 999, volumes: ["files:/b"], deploy: {placement: {constraints: [node.hostname==node2]}}}
  backup: {image: "box:1", volumes: ["rows:/a:ro", "files:/b:ro"], deploy: {mode: replicated-job, labels: {waggle.schedule: "@daily"}}}
volumes: {rows: {}, files: {}}
END
check "the plan warns of volumes that begin apart" refuses 'volumes of apart_backup would be on different nodes' \
    waggle_on 1 plan stack deploy --resolve-image never -c "$work/apart.yml" apart
