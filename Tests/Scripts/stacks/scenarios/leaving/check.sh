# shellcheck shell=bash
# From Docker's swarm to Waggle's and on to a new one of Docker's, with a database that needs 25 s to stop.
# shellcheck disable=SC2016 # The containers expand the variables of their commands.
declare work
declare -a import join joining
# shellcheck source=/dev/null
source ../moving/machines.sh

form() {
    check "Docker's swarm is created" docker swarm init --advertise-addr 192.0.2.1
    for n in 2 3; do check "node$n joins" inside "$n" docker swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377; done
}
create() { check "$1 is created" docker service create -d --no-resolve-image --endpoint-mode "${mode:-dnsrr}" --name "$@"; }
ours() { inside 1 waggle "$@" --socket /run/docker.sock; }
told() { "$@" 2>&1; }
in_db() { in_task db.1 "$(places db | cut -d' ' -f2)" "$@"; }
# A row reaches the volume only at the end of a clean stop.
add_row() { eventually "the row $1 is added" in_db sh -c "echo $1 >> /pending"; }
has_rows() { [ "$(in_db cat /data/rows | xargs)" = "$*" ]; }
idle=(--stop-signal KILL box sleep 9999)

form
for name in key old new; do head -c 32 /dev/urandom > "$work/$name"; done
docker secret create old "$work/old" > /dev/null
docker network create -d overlay --attachable --subnet 10.9.0.0/24 shop > /dev/null
# The data is not on the manager, which has stopped its own tasks long before the database.
check "node1 is paused" docker node update --availability pause node1
create pair --replicas 2 --mount source=pair,target=/data --update-order start-first "${idle[@]}"
create db --network shop --mount source=rows,target=/data --secret old --stop-grace-period 2m --stop-signal USR1 \
    box sh -c 'trap "sleep 25; cat /pending >> /data/rows; exit" USR1; sleep 9999 & wait'
eventually "the tasks with data run" runs 3 db pair
check "node1 is active" docker node update --availability active node1
pair() { places pair | cut -d' ' -f2 | sort; docker service inspect -f '{{json .Spec.UpdateConfig}} {{.Spec.Labels}}' pair; }
pair_before=$(pair)
create web --env VERSION=1 --restart-condition none "${idle[@]}"
eventually "its task runs" runs 1 web
check "it is updated" docker service update -q --no-resolve-image --update-monitor 1s --env-add VERSION=2 web
create job --mode replicated-job "${idle[@]}"
check "a container has an address" inside 2 docker run -d --name fixed --network shop --ip 10.9.0.200 "${idle[@]}"
check "one has no network of the swarm" inside 2 docker run -d --name plain "${idle[@]}"
check "one would be removed" inside 3 docker run -d --rm --name brief "${idle[@]}"
add_row one

check "the check names the port" prints 'port 2378' inside 2 waggle setup --check
check "and the late network" prints "fixed .*before the swarm's network" inside 2 waggle setup --check
save swarm
check "a container that would be lost refuses the move" refuses 'accept brief' inside 3 "${join[@]}"
check "so does a running job" refuses 'accept job' inside 1 "${import[@]}"
check "the job is removed" docker service rm job
join+=(--accept brief)

echo '{"log": {"level": "verbose"}}' > "$work/3/waggle.json"
check "a wrong configuration refuses the move" refuses 'would not start: .*log.level' inside 3 "${join[@]}"
rm "$work/3/waggle.json"

start_joining 2
task=$(docker service ps -q db)
check "the import waits for a late node" refuses 'Waiting for the command on node3' inside 1 timeout 8 "${import[@]}"
check "and stops nothing meanwhile" test "$(docker service ps -q db)" = "$task"
start_joining 3
check "an import is interrupted while the database stops" refuses 'all nodes stay' inside 1 timeout --foreground 15 "${import[@]}"
cp "$work/output" "$work/return"
for pid in "${joining[@]}"; do check "another node gives up too" not wait "$pid"; done
eventually "Docker knows that the database has stopped" not prints "$task" docker service ps -qf desired-state=running db
eventually "Docker runs the tasks again" runs 4 db web pair
check "the database has its row" has_rows one
check "replicas are at their data, with their settings" diff <(echo "$pair_before") <(pair)
check "nothing of the pause is left" not prints waggle docker service inspect pair
check "the return has printed the command that ends the limit" grep -e '--replicas-max-per-node 0 pair' "$work/return"
check "the database's constraint is removed" docker service update -q --update-monitor 1s --no-resolve-image \
    --constraint-rm "node.hostname==$(places db | cut -d' ' -f2)" db
check "web gets a previous spec" docker service update -q --no-resolve-image --update-monitor 1s --env-add VERSION=3 web

add_row two
start_joining 2 3
check "the import is killed after its decision" not inside 1 env INTERRUPT='stop docker' "${import[@]}"
check "Docker's swarm still takes a deploy" docker service update -d --no-resolve-image --env-add LATE=1 db
check "node1 imports the swarm with it" prints 'db: its later change is carried over' inside 1 "${import[@]}"
check "the others have joined" have_joined
check "the database has that change" prints 1 in_db sh -c 'echo $LATE'
check "nothing that the return has added is left" prints '^\[\] 0$' \
    docker service inspect -f '{{.Spec.TaskTemplate.Placement.Constraints}} {{.Spec.TaskTemplate.Placement.MaxReplicas}}' pair
check "the replicas are removed" docker service rm pair
check "the database has every row" has_rows one two
check "the container has its address" prints 10.9.0.200 inside 2 docker exec fixed busybox ip address
check "the other one runs" inside 2 docker exec plain sleep 0
check "a service is rolled back" docker service rollback -d web
check "to its spec in Docker's swarm" prints VERSION=2 docker service inspect -f '{{.Spec.TaskTemplate.ContainerSpec.Env}}' web

# Life in Waggle's swarm.
docker secret create new "$work/new" > /dev/null
create reader --secret new --secret old "${idle[@]}"
create nightly --mode replicated-job -l waggle.schedule=@daily box sleep 0
mode=vip create admin -p 9000:80 -l waggle.publish.9000=127.0.0.1 --replicas 0 "${idle[@]}"
add_row three
target=node2
[ "$(places db)" != "db.1 node2" ] || target=node3
check "the volume moves" ours volume move db.1 "$target"
add_row four
check "a new container has a file" docker run -d --name pet --stop-signal KILL --network shop --user 1000 box sleep 9999
check "which is its own" docker exec -u 0 pet sh -c 'echo kept > /file'
certificate=$work/2/docker/swarm.parked/certificates/swarm-node.crt
openssl ecparam -genkey -noout -name prime256v1 > "$work/signer"
openssl x509 -in "$certificate" -key "$work/signer" -days 0 > "$work/expired" && cp "$work/expired" "$certificate"
check "an expired swarm is not unparked" refuses 'has expired' inside 2 waggle setup --undo --unpark --yes

sed -i 's/^{/{"live-restore": true, /' "$work/1/daemon.json"
check "the way out names live-restore" prints 'dockerd has live-restore' told inside 1 waggle import save "$work/early"
check "the way back refuses it" refuses 'live-restore' inside 1 waggle setup --undo --unpark --yes
sed -i 's/"live-restore": true, //' "$work/1/daemon.json"

# The way out, as in the guide.
check "Waggle's swarm is saved" prints 'nightly: left out' told inside 1 waggle import save "$work/out" --key-file "$work/key"
for availability in pause drain; do
    for n in 1 2 3; do eventually "node$n: $availability" docker node update --availability "$availability" "node$n"; done
done
for n in 3 2 1; do
    eventually "the tasks on node$n have stopped" not prints . inside "$n" docker ps -qf label=com.docker.swarm.task.id
    check "node$n leaves" inside "$n" sh -c 'docker swarm leave --force && waggle setup --undo --yes && systemctl stop waggle.service'
    inside "$n" find "$work/$n/state" -mindepth 1 -delete
done
check "the container starts without Waggle" docker start pet
eventually "its program runs" prints '^sleep$' docker exec pet cat /proc/1/comm
check "it has its file" prints kept docker exec pet cat /file
form
echo other | docker secret create new - > /dev/null
check "a secret that differs is named" prints 'secret new: exists, and differs in its value' \
    told ours import create "$work/out" --key-file "$work/key"
docker service rm reader > /dev/null && docker secret rm new > /dev/null
check "nothing else differs" not prints differs told ours import create "$work/out" --key-file "$work/key"
eventually "Docker runs the tasks" runs 3 db web reader
check "the database has every row" has_rows one two three four
for name in old new; do
    check "the secret $name is the same" cmp "$work/$name" <(in_task reader.1 "$(places reader | cut -d' ' -f2)" cat "/run/secrets/$name")
done
check "the limited port is not open" not prints 9000 docker service inspect admin
check "the scheduled job does not run" not docker service inspect nightly
