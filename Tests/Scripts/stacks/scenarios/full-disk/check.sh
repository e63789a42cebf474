# shellcheck shell=bash
# A node with a small disk removes the old releases that it has pulled, and no other image.
declare work

cat > "$work/registry.yml" << END
{version: 0.1, storage: {filesystem: {rootdirectory: $work/registry}}, http: {addr: ':5000'}}
END
timeout 20m docker-registry serve "$work/registry.yml" &> /dev/null &
registry=$!
trap 'kill "$registry"; umount -l "$work/disk"; stop_nodes' EXIT
cd "$work" || exit
app=192.0.2.254:5000/app
engine() { docker -H "unix://$work/1/engine/engine.sock" "$@"; }
percent() { df --output=pcent disk | tr -dc 0-9; }
fill() { rm -f "$2" && fallocate -l $((($1 - $(percent)) * 2))M "$2"; }
declare -a digests
kept() { for n in "${!digests[@]}"; do if engine image inspect "$app@${digests[n]}" &> /dev/null; then echo "$n"; fi; done | xargs; }

check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1 --task-history-limit 1
eventually "the registry runs" get http://192.0.2.254:5000/v2/
mkdir -p tree/bin
cp /bin/busybox tree/bin
for n in 1 2 3 4 5 6 7; do
    head -c 6M /dev/urandom > tree/code
    tar -C tree -c . | engine import - "$app:$n" > /dev/null
    digests[n]=$(engine push "$app:$n" | grep -oE 'sha256:\w+')
    engine image rm "$app:$n" > /dev/null
done

check "a user pulls release 1" engine pull "$app@${digests[1]}"
check "the service is created" docker service create -d --name app --stop-signal KILL "$app:1" /bin/busybox sleep 9999
for n in 2 3 4 5 6 7; do
    eventually "release $((n - 1)) runs" prints "app:$((n - 1)) .* Running +Running" docker service ps app
    check "release $n is shipped" docker service update -d --image "$app:$n" app
done
eventually "release 7 runs" prints 'app:7 .* Running +Running' docker service ps app
check "a user tags release 2" engine tag "$app@${digests[2]}" mine
check "and pulls release 3" engine pull "$app@${digests[3]}"
check "with room, all stay" prints '^1 2 3 4 5 6 7$' kept
kill_daemon 1
start_daemon 1

fill 87 disk/filler
eventually "at 85 % the oldest goes, and only that" prints '^1 2 3 5 6 7$' kept
docker volume create big > /dev/null
fill 97 disk/volumes/big/_data/filler
eventually "then the next" prints '^1 2 3 6 7$' kept
eventually "the disk is one problem, with its contents" prints '^1$' \
    eval "waggle_on 1 status | grep -c 'problem.*is 9. % full.*it holds .*the volume big'"
check "the user's images, the current and the previous one stay" prints '^1 2 3 6 7$' kept
