# shellcheck shell=bash
# Three dockerds move from their own swarm to Waggle, go back, and move again with interruptions.
#
# With DOCKERD=system they are the machine's own dockerd; otherwise the current one, and their swarm is locked.
# Then node1 has the newest, with containerd's image store.
# With ROLE=manager all three are managers; that needs DOCKERD=system, because only node1 is unlocked.
# shellcheck disable=SC2016 # The containers expand the variables of their commands.
declare work lock
declare -a engines import join
# shellcheck source=/dev/null
source machines.sh

# A registry that notes the passwords that it is sent, and has no image.
cat > "$work/registry" << END
while read -r line && [ "\${#line}" -gt 1 ]; do echo "\$line" >> $work/requests; done
printf 'HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: Basic realm="a"\r\nContent-Length: 0\r\nConnection: close\r\n\r\n'
END
socat -T 0.2 TCP-LISTEN:5000,bind=192.0.2.254,fork,reuseaddr "EXEC:sh $work/registry" 2> /dev/null &
engines+=($!)
password=$(printf 'ann:correct horse' | base64)
echo "{\"auths\": {\"192.0.2.254:5000\": {\"auth\": \"$password\"}}}" > "$work/config.json"

# Docker's swarm. Its virtual IPs and its mesh need IPVS, which a namespace may not have, so requests use neither.
check "Docker's swarm is created" docker swarm init --advertise-addr 192.0.2.1 ${lock:+"$lock"} --task-history-limit 3 \
    --default-addr-pool 10.44.0.0/16
[ -z "$lock" ] || docker swarm unlock-key -q > "$work/unlock"
for n in 2 3; do
    check "node$n joins" inside "$n" docker swarm join --token "$(docker swarm join-token -q "${ROLE:-worker}")" 192.0.2.1:2377
done
head -c 3000 /dev/urandom > "$work/secret"
head -c 32 /dev/urandom > "$work/key"
docker secret create early "$work/secret" > /dev/null
# The first secret is in a snapshot, the second in the log after it.
docker swarm update --snapshot-interval 10 > /dev/null
check "node2 gets a label" docker node update --label-add zone=b node2
docker network create -d overlay --attachable shop > /dev/null
create() {
    check "$1 is created" docker service create -d --no-resolve-image --stop-signal KILL --endpoint-mode "${mode:-dnsrr}" --name "$@"
}
serve=(box httpd -f -h /data)
create db --network shop --mount source=rows,target=/data --secret early "${serve[@]}"
create shard --replicas 3 --mount 'source=shard-{{.Task.Slot}},target=/data' "${serve[@]}"
create files --mount "type=bind,source=$work/runs,target=/data" "${serve[@]}"
create front --mode global --network shop -p mode=host,published=8080,target=80 box httpd -f -h /www
create zoned --constraint node.labels.zone==b --with-registry-auth 192.0.2.254:5000/private sleep 9999
create fixed --constraint "node.id==$(docker node inspect -f '{{.ID}}' node3)" --network host box sleep 9999
mode=vip create chosen -p target=80 --replicas 0 box httpd -f -h /www
noting=(--mount "type=bind,source=$work/runs,target=/runs" box sh -c 'echo once >> /runs/all')
create migrate --mode replicated-job --replicas 2 "${noting[@]}"
create everywhere --mode global-job "${noting[@]}"
create seed --restart-condition none "${noting[@]}"
docker swarm update --snapshot-interval 10000 > /dev/null
printf 'late\r\n\0' | docker secret create late - > /dev/null
ln -s /dev/null "$work/device"
check "a container is attached" inside 2 docker run -d --stop-signal KILL --name tool --device "$work/device:/dev/late" --network shop --network-alias helper box httpd -f -h /bin

rows() { places db shard | while read -r task node; do echo "$task $node $(in_task "$task" "$node" cat /data/row)"; done; }
answers() { for n in 1 2 3; do [ "$(get -m 1 "192.0.2.$n:8080/cgi-bin/row")" = db.1 ] || return; done; }
eventually "all tasks run" runs 10 db shard files front zoned fixed
eventually "the jobs have run" prints '^6$' grep -c once "$work/runs/all"
places db shard | while read -r task node; do in_task "$task" "$node" sh -c "echo $task > /data/row"; done
eventually "every node answers from the database" answers
before=$(rows; places files zoned fixed)
port=$(docker service inspect -f '{{(index .Endpoint.Ports 0).PublishedPort}}' chosen)
specs() { docker service inspect -f '{{json .Spec.TaskTemplate.Placement.Constraints}} {{.Spec.Labels}}' db shard files zoned fixed; }
specs_before=$(specs)
voters() { docker node ls --format '{{.Hostname}} {{.ManagerStatus}}' | grep -E 'Leader|Reachable' | cut -d' ' -f1 | xargs; }
voters_before=$(voters)

has_moved() {
    eventually "every node answers from the database" answers
    eventually "all tasks run" runs 10 db shard files front zoned fixed
    check "each task is where it was, with its data" diff <(echo "$before") <(rows; places files zoned fixed)
    check "the log reports no loss of data" not grep 'without its data' "$work"/?/log
    check "no job has run again" prints '^6$' grep -c once "$work/runs/all"
}

save swarm
check "the file has no secret in clear text" not grep -qa -e "$password" -e '"Name"' "$work/swarm"
check "Docker's own token is refused" refuses "belongs to Docker's swarm" \
    inside 2 waggle setup --yes --join "$(docker swarm join-token -q worker)" 192.0.2.1:2377
check "the import is refused on another node" refuses 'was saved on node1' inside 2 "${import[@]}"
check "the swarm changes after it was saved" docker config create note "$work/token"
start_joining 2 3
check "the services answer meanwhile" answers
: > "$work/requests"
(while :; do if answers 2> /dev/null; then echo "$EPOCHREALTIME"; fi; sleep 0.1; done > "$work/answers") &
asking=$!
engines+=($!)
sleep 0.5
check "node1 imports the swarm" inside 1 "${import[@]}"
check "the others have joined" have_joined
check "node2 has connected its container" prints 'container tool: connected' cat "$work/2/setup"
has_moved
kill "$asking"
unset 'engines[-1]'
gap=$(awk 'NR > 1 && $1 - last > most { most = $1 - last } { last = $1 } END { printf "%.1f", most }' "$work/answers")
echo "figure: requests failed for $gap s of the cut-over${GOAL:+ (goal: at most $GOAL)}"
[ -z "${GOAL:-}" ] || check "that meets the goal" awk "BEGIN { exit !($gap <= $GOAL) }"

check "Waggle answers" prints Waggle docker version
eventually "the same nodes are managers" prints "^$voters_before\$" voters
check "no spec has changed" diff <(echo "$specs_before") <(specs)
read -r task node < <(places db)
check "a binary secret is the same" cmp "$work/secret" <(in_task "$task" "$node" cat /run/secrets/early)
check "the registry gets the password" grep -q "Basic $password" "$work/requests"
check "the later config is there" docker config inspect note
check "the jobs are complete" prints '^2$' grep -cE '2/2 completed|3/3 completed' <(docker service ls)
check "the settings are the same" prints '^3 \[10.44.0.0/16\]$' \
    docker info -f '{{.Swarm.Cluster.Spec.Orchestration.TaskHistoryRetentionLimit}} {{.Swarm.Cluster.DefaultAddrPool}}'
[ -z "$lock" ] || check "the unlock key is the same" diff "$work/unlock" <(docker swarm unlock-key -q)
check "the gateway bridge is in the engine's pools" prints ' 192\.168\.2(0[89]|1.)\.1/24' inside 2 ip -4 address show waggle_gwbridge
check "a service gets another secret" docker service update -d --secret-add late --replicas 1 chosen
eventually "its chosen port answers" prints 404 curl --noproxy '*' -s -m 1 "192.0.2.2:$port"
read -r task node < <(places chosen)
check "that secret is the same" cmp <(printf 'late\r\n\0') <(in_task "$task" "$node" cat /run/secrets/late)
check "the container reaches the database" prints db.1 inside 2 docker exec tool wget -qO- db/row
check "and has its alias" in_task front node1 wget -qO /dev/null helper/busybox
check "an object is removed" docker config rm note
check "the import can be repeated" prints 'imported before' inside 1 "${import[@]}"
check "and does not bring it back" not docker config inspect note
check "so can the join" prints 'in a swarm already' inside 2 "${join[@]}"

# The way back.
check "a plain undo leaves the swarm parked" prints 'stays parked' inside 3 waggle setup --undo --yes
check "dockerd is in no swarm" prints inactive inside 3 docker info -f '{{.Swarm.LocalNodeState}}'
check "replicas that Docker would mix up are a loss" refuses 'accept shard' inside 1 waggle setup --undo --unpark --yes
rm "$work/device"
go_back --accept shard
eventually "a start that fails is tried again" grep -q 'Still waiting.*/device' "$work/2/setup"
ln -s /dev/null "$work/device"
check "all nodes go back" have_joined
check "Waggle's state is parked" test -s "$work"/1/docker/waggle.parked-*/member.json
check "no rule of Waggle's is left" not prints waggle inside 1 nft list tables
check "the database is kept at its data" prints node.hostname== docker service inspect db
eventually "the database has its data" answers
check "the container reaches it" prints db.1 inside 2 docker exec tool wget -qO- db/row
ready() { docker node ls | grep -c Ready; }
eventually "Docker's swarm has its nodes" prints '^3$' ready
check "Docker answers" not prints Waggle docker version
eventually "all tasks run" runs 10 db shard files front zoned fixed
read -r task node < <(places db)
check "it has its secret" cmp "$work/secret" <(in_task "$task" "$node" cat /run/secrets/early)

# The interruptions do not depend on dockerd's version.
[ -n "$lock" ] || exit 0

# Docker may have put them on other nodes.
places db shard | while read -r task node; do in_task "$task" "$node" sh -c "echo $task > /data/row"; done
before=$(rows; places files zoned fixed)
docker network create -d overlay --attachable spare > /dev/null
check "a container is attached on node3" inside 3 docker run -d --stop-signal KILL --name early --network spare box httpd -f -h /bin
rm "$work/swarm"
save swarm
start_joining 2
inside 3 env INTERRUPT='start docker.socket' "${join[@]}" &> "$work/3/setup" &
killed=$!
check "the import is killed before it parks" not inside 1 env INTERRUPT=reset-failed "${import[@]}"
check "and again after it" not inside 1 env INTERRUPT=enable "${import[@]}"
inside 1 "${import[@]}" &> "$work/1/setup" &
joining+=($!)
check "node3's join is killed" not wait "$killed"
eventually "the import continues" grep 'service db: created' "$work/1/setup"
eventually "node3 is a problem" refuses 'node3 has not moved' inside 1 waggle doctor --socket /run/docker.sock
# As for a node that joins before the import has come to the networks.
check "a network is missing" docker network rm spare
inside 3 waggle setup --yes --join - 192.0.2.1:2377 < "$work/token" &> "$work/3/setup" &
joining+=($!)
eventually "the join continues with the token from its input, and misses the network" grep 'spare not found' "$work/3/setup"
check "the import creates it" prints 'network spare: created' \
    inside 1 waggle import create "$work/swarm" --key-file "$work/key" --socket /run/docker.sock
check "the others have joined" have_joined
has_moved
check "the container runs" prints true inside 3 docker inspect -f '{{.State.Running}}' early
eventually "it answers on that network" docker run --rm --network spare box busybox timeout 3 wget -qO /dev/null early/busybox
