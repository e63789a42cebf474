# shellcheck shell=bash
# The guide's steps bring a project with PostgreSQL back after its deploying node has failed.
declare root work
# shellcheck source=../../transcript.sh
source "$root/Tests/Scripts/stacks/transcript.sh"
load '1 2 3 4 5' postgres
for n in 1 2 3 4 5; do on "$n" tag postgres busybox; done
mkdir -p "$work/first/site"
cp compose.yaml ../project-data/programs.yaml "$work/first"
echo hello > "$work/first/site/index.html"

step() { check "$2" shows "$@"; }
# The commands below a heading of a guide: commands GUIDE HEADING
commands() { sed -n "/^#* $2\$/,/^#/p" "$root/docs/guides/$1.md"; }
join() { check "node$1 joins" on "$1" swarm join --token "$(on "${3:-1}" swarm join-token -q "$2")" "192.0.2.${3:-1}:2377"; }
sql() { on "$1" exec shop_db.1 psql -h 127.0.0.1 -U postgres -Atc "$2"; }

# Adds a row, and backs the volume up as the guide says: back_up NODE
back_up() {
    check "a row is committed" sql "$1" 'create table if not exists t (n int); insert into t values (1)'
    check "the database stops" waggle_on "$1" project stop db
    step "$1" "$(commands volumes 'Back up a volume' | grep '^    waggle volume export')"
    check "and starts again" waggle_on "$1" project start db
}
# The nodes see each other's processes, so a node that takes this one's place would adopt its containers.
fail() {
    local engine=(docker -H "unix://$work/$1/engine/engine.sock")
    kill_daemon "$1"
    ip link set "port$1" down
    "${engine[@]}" ps -q | xargs -r "${engine[@]}" kill > /dev/null
}
is_back() {
    check "the database has its $2 rows" prints "^$2$" sql "$1" 'select count(*) from t'
    eventually "the site answers on node3" prints hello get http://192.0.2.3:8080/
}

cd "$work/first" || exit
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
for n in 2 3; do join "$n" manager; done
check "the project is deployed" waggle_on 1 deploy
back_up 1
fail 1
eventually "node1 is down" prints 'node1 +Down' on 2 node ls
cp -r "$work/first" "$work/second" && cd "$work/second" || exit
check "a take-over is refused" refuses 'node1 is down' waggle_on 2 deploy --take-over
type_page < <(commands volumes 'With other managers')
is_back 2 1
eventually "the doctor finds no fault of the project" finds_none 2 shop_

check "node2 becomes the only manager" on 2 node demote node3
eventually "and node3 a worker" prints '^false$' on 3 info -f '{{.Swarm.ControlAvailable}}'
back_up 2
head -c 32 /dev/urandom > backup.key
check "the swarm is backed up" waggle_on 2 backup swarm.backup --key-file backup.key
fail 2
type_page < <(commands volumes 'If it was the only manager')
is_back 4 2

back_up 4
fail 4
check "without a backup, a worker leaves" on 3 swarm leave
check "and creates a new swarm" on 3 swarm init --advertise-addr 192.0.2.3
step 3 "$(commands volumes 'Back up a volume' | grep '^    waggle volume import')"
check "the project is deployed there" waggle_on 3 deploy
is_back 3 3

check "the node with the data leaves" on 3 swarm leave --force
check "another one creates a swarm" on 5 swarm init --advertise-addr 192.0.2.5
join 3 worker 5
check "the deploy finds the worker's volume" prints 'shop_db +running +node3' waggle_on 5 deploy
is_back 5 3
