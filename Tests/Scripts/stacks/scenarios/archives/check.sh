# shellcheck shell=bash
# `waggle volume export` and `import`: in no swarm, across nodes, with bad archives, and after the loss of a node.
declare work

cd "$work" || exit
volume() { waggle_on "${NODE:-1}" volume "$@"; }
export_to() { volume export "${@:2}" > "$1"; }
files() { echo "$(docker -H "unix://$work/$1/engine/engine.sock" volume inspect -f '{{.Mountpoint}}' "$2")/"; }
has_volume() { on "$1" volume inspect "$2"; }
mkdir -p tree/sub
head -c 3000000 /dev/urandom > tree/sub/random
truncate -s 50M tree/sparse
echo rows > tree/rows
ln -s /etc/passwd tree/link
ln tree/rows tree/hard
chown 70:70 tree/rows
tar -C tree -cSf plain.tar .

# In no swarm
check "an archive of plain tar is imported" volume import data < plain.tar
check "with all files" diff -r --no-dereference tree "$(files 1 data)"
check "the volume is exported" export_to data.tar data
check "plain tar reads that" eval 'mkdir copy && tar -C copy -xf data.tar && diff -r --no-dereference tree copy'
check "also from a pipe" eval 'volume export data | tar -t'
check "a full disk is an error" refuses 'incomplete' export_to /dev/full data
check "a missing volume is named" refuses 'no volume nothing' volume export nothing
check "data is not replaced in silence" refuses 'add --replace' volume import data < data.tar

size=$(stat -c %s data.tar)
head -c 1000000 data.tar > cut.tar
head -c $((size - 512)) data.tar > unsealed.tar
head -c 512 plain.tar > first.tar
cp data.tar flipped.tar
printf 'abcdefgh' | dd of=flipped.tar bs=1 seek=1500000 conv=notrunc status=none
tar -C tree/sub -cPf outer.tar ../rows
tar -cPf absolute.tar "$work/tree/rows"
mkdir outside trap
ln -s "$work/outside" trap/door
tar -cf through.tar -C trap door --transform 's,^rows,door/rows,' -C ../tree rows
gzip < plain.tar > zipped.tar
: > empty.tar
refused() {
    local case
    for case in 'cut:cut off' 'unsealed:checksum' 'first:cut off' 'flipped:checksum' 'outer:outside the volume' \
        'absolute:outside the volume' 'through:tar has failed' 'zipped:gzip -d' 'empty:is empty'; do
        check "${case%%:*}.tar is refused" refuses "${case#*:}" volume import "$@" < "${case%%:*}.tar"
    done
}
refused data --replace
check "nothing has changed" diff -r --no-dereference tree "$(files 1 data)"
check "nor is anything left" prints '^_data$' eval "ls '$(files 1 data)..' outside | grep -v : | xargs"
check "with --replace the old data is set aside" prints 'volume data.replaced-' eval 'volume import data --replace < data.tar 2>&1'
check "the volume is removed" docker volume rm data

# In a swarm
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
for n in 2 3; do check "node$n joins" on "$n" swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377; done
NODE=2 check "a worker names the managers" refuses manager export_to none.tar data
refused data --node node2
check "which leaves no volume there" not has_volume 2 data
check "a volume is filled before its service exists" prints 'data is on node3' volume import data --node node3 < data.tar
check "the service is created" docker service create -d --name db --no-resolve-image --stop-signal KILL -l waggle.volumes=pinned \
    --mount src=data,dst=/data box:1 sleep 9999
eventually "and starts on it" prints '^rows$' docker exec db.1 cat /data/rows
check "it writes" docker exec db.1 sh -c 'echo more >> /data/rows'
check "an export refuses beside the writer" refuses 'writes to the volume data' export_to db.tar data
check "but not with --live" export_to db.tar data --live
check "an import refuses too" refuses 'db.1 uses the volume' volume import data --node node2 --replace < db.tar
check "another node gets a volume of that name" on 2 run --rm -l waggle.volumes=anywhere -v data:/data box:1 sh -c 'echo other > /data/rows'
check "several copies need a choice" refuses 'copies on node2, node3' export_to none.tar data --live
check "which --node makes" prints '^other$' eval 'volume export data --node node2 | tar -xO ./rows'

ip link set port3 down
eventually "node3 is lost" prints 'node3 +Down' docker node ls
eventually "the doctor names its data" prints 'with the data of data' eval 'waggle_on 1 doctor || true'
check "an import needs a node" refuses 'node3, which is lost' volume import data < db.tar
check "and is refused where there is data" refuses 'node2: the volume data has data' volume import data --node node2 < db.tar
check "it sets the home" volume import data --node node2 --replace < db.tar
eventually "the task starts there with its rows" prints '^more$' docker exec db.1 cat /data/rows
check "and their owner" prints '^70:70$' docker exec db.1 busybox stat -c %u:%g /data/rows
ip link set port3 up
eventually "node3 is back" prints 'node3 +Ready' docker node ls
eventually "and stops its task" not prints db on 3 ps
check "its copy is listed as an earlier one" prints 'db.1 +data +node2 .*earlier on node3' volume ls
