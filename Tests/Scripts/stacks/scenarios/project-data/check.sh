# shellcheck shell=bash
# Projects with PostgreSQL, Redis and SQLite keep every committed row through what their owners type.
# Each part has its own project; PARTS chooses some.
declare work
programs=$PWD/programs.yaml
load '1 2' postgres redis sqlite
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
check "node2 joins" on 2 swarm join --token "$(docker swarm join-token -q manager)" 192.0.2.1:2377
check "node3 joins" on 3 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377
eventually "all have described themselves" prints '^3$' sh -c 'docker node inspect node1 node2 node3 | grep -c NanoCPUs'

# Enters a folder with the Compose file from standard input, in which @NAME stands for one of the programs.
project() {
    mkdir -p "$work/$1" && cd "$work/$1" || exit
    sed -E "s,@([a-z]+),extends: {file: $programs\, service: \1},g" > compose.yaml
}
told() { "$@" 2>&1 | tee "$work/said"; }
up() { told waggle_on "${NODE:-1}" deploy "$@"; }
said() { check "it says '$1'" prints "$1" cat "$work/said"; }

# Runs the commands that were printed last, in quotes or on lines of their own: follow NODE PATTERN.
follow() (
    node=$1
    advice=$(grep -oP "(?<=')($2)[^']*(?=')|^ +\K($2).*" "$work/said" | uniq) || exit
    # shellcheck disable=SC2317
    {
        docker() { command docker -H "unix://$work/$node/waggle.sock" "$@"; }
        waggle() { waggle_on "$node" "$@"; }
        ssh() { node=${1#node} "${@:2}"; }
        # The nodes share this machine's files.
        sudo() { "${@#node?:}"; }
    }
    eval "${advice//$'\n'/ \&\& }"
)

sql() { on "${NODE:-1}" exec "$1" psql -h 127.0.0.1 -U postgres -Atc "$2"; }
add_rows() { check "$1 commits $2 rows" sql "$1" "create table if not exists t (n int); insert into t select generate_series(1, $2)"; }
has_rows() { check "$1 has $2 rows" prints "^$2$" sql "$1" 'select count(*) from t'; }
lite() { on "${NODE:-1}" exec "$1" sqlite3 /data/db "create table if not exists t (n); $2"; }
add_keys() { check "$1 takes 100 keys" docker exec "$1" redis-cli eval "for n = 1, 100 do redis.call('set', '$2' .. n, n) end" 0; }
has_keys() { check "$1 has $2 keys" prints "^$2$" docker exec "$1" redis-cli dbsize; }
containers() { for n in 1 2 3; do on "$n" ps -aq -f "label=com.docker.stack.namespace=$1"; done; }
remove() {
    check "$1 is removed" docker stack rm "$1"
    eventually "and has no containers" not prints . containers "$1"
}

scaling() {
    project wiki <<< '{services: {web: {@sqlite, volumes: ["media:/data"]}, cache: {@redis, volumes: ["keys:/data"]}}, volumes: {media: , keys: }}'
    check "wiki is deployed" up
    cp "$work/said" summary
    check "scaling its writer is refused" refuses "set 'scale: 3'" docker service scale -d wiki_web=3
    check "its data needs one machine" grep 'the loss of node1 would stop cache, web' summary
    echo 'services: {web: {scale: 3}}' > compose.override.yaml
    check "the file scales it" up
    for n in 1 2 3; do check "replica $n commits a row" lite "wiki_web.$n" 'insert into t values (1)'; done
    rm compose.override.yaml
    check "it goes back to one" up
    check "which has all rows" prints '^3$' lite wiki_web.1 'select count(*) from t'

    check "it is scaled to nothing" docker service scale wiki_web=0
    eventually "and has no container" not prints wiki_web docker ps -a
    check "compose down -v is refused" refuses 'deployed project wiki' told docker compose down -v
    check "the advice is followed" follow 1 'waggle project down'
    eventually "the containers go" not prints . containers wiki
    check "the rows are still there" prints '^3$' docker run --rm -v wiki_media:/data sqlite sqlite3 /data/db 'select count(*) from t'
    check "and can be deleted now" docker compose down -v
    check "for good" not docker volume inspect wiki_media
}

writers() {
    project shop <<< '{services: {db: {@postgres, volumes: ["data:/data"]}}, volumes: {data: }}'
    check "Compose runs shop on node2" on 2 compose up --wait
    NODE=2 add_rows shop-db-1 50
    check "a deploy beside it is refused" refuses 'container shop-db-1 on node2' up
    check "without a change" not prints shop docker network ls
    check "the advice is followed" follow 2 'docker compose'
    check "a backup has the volume open" on 2 run -d --name backup -v shop_data:/data sqlite sleep 999
    check "which holds no task back" prints 'shop_db +running +node2' up
    on 2 rm -f backup > /dev/null
    add_rows shop_db.1 50
    check "a copy of the task's container is refused" refuses "copy of a task" \
        on 2 create -l "com.docker.swarm.task.id=$(docker service ps -q shop_db)" -v shop_data:/data postgres true

    check "the task stops" docker service scale shop_db=0
    eventually "and has no container" not prints . containers shop
    check "Waggle's socket refuses Compose" refuses 'is deployed on the swarm' on 2 compose up --wait
    check "at the engine's, it starts on the data" docker -H "unix://$work/2/engine/engine.sock" \
        compose -f compose.yaml -f - up --wait <<< 'services: {db: {network_mode: none}}'
    check "the service is scaled up" docker service scale -d shop_db=1
    eventually "its node holds the task back" prints 'container shop-db-1' told docker service ps --no-trunc shop_db
    check "the advice is followed" follow 2 'docker compose'
    eventually "the task starts" prints '^100$' sql shop_db.1 'select count(*) from t'

    for n in 1 3; do check "no empty backup on node$n" refuses 'has its data on node2' on "$n" run --rm -v shop_data:/data box:1 busybox ls /data; done
    check "the label allows a restore" on 3 run --rm -l waggle.volumes=anywhere -v shop_data:/data box:1 sh -c 'echo own > /data/file'
    check "a volume with its own data works" prints own on 3 run --rm -v shop_data:/data box:1 cat /data/file
    check "and can be deleted" on 3 volume rm shop_data

    # The way back to Compose.
    remove shop
    check "Compose gets no empty database" refuses 'has its data on node2' told docker compose up --wait
    check "the advice is followed" follow 1 'waggle volume move'
    check "Compose runs" docker compose up --wait
    add_rows shop-db-1 50
    has_rows shop-db-1 150
    check "but not on the outdated copy" refuses 'has its data on node1, and is outdated' on 2 compose up --wait
    check "from which the label rescues a file" on 2 run --rm -l waggle.volumes=anywhere -v shop_data:/data box:1 cat /data/PG_VERSION
    for n in 1 2; do check "Compose ends on node$n" on "$n" compose down; done
}

elsewhere() {
    project notes <<< '{services: {db: {@sqlite, volumes: ["data:/data", "./compose.yaml:/init:ro"]}}, volumes: {data: }}'
    check "Compose runs notes on node2" on 2 compose up -d
    NODE=2 check "it commits a row" lite notes-db-1 'insert into t values (1)'
    check "Compose ends" on 2 compose down
    check "node1 does not start without it" refuses 'has its data on node2' up
    check "the advice is followed" follow 1 'waggle volume export'
    check "notes is deployed" up
    check "with the row" prints '^1$' lite notes_db.1 'select count(*) from t'
    remove notes
}

folders() {
    project keys <<< 'services: {old: {@redis, volumes: ["./data:/data"]}}'
    check "keys is deployed" up
    add_keys keys_old.1 a
    sed -i s/old:/new:/ compose.yaml
    check "its service is renamed" up --remove-orphans
    has_keys keys_new.1 100
    check "one more key is set" docker exec keys_new.1 redis-cli set b 1
    check "the stack is removed" docker stack rm keys
    check "and deployed at once" up
    has_keys keys_new.1 101
    remove keys
}

stopping() {
    project jobs << 'END'
services:
  db: {@postgres, volumes: ["./data:/data"]}
  worker:
    image: postgres
    command: [sh, -c, 'last() { sleep 2; psql -h db -U postgres -c "insert into t values (0)"; exit; }; trap last TERM; sleep 9999 & wait']
    depends_on: {db: {condition: service_healthy}}
    deploy: {placement: {constraints: [node.hostname==node2]}}
END
    check "jobs is deployed" up
    add_rows jobs_db.1 10
    remove jobs
    check "and deployed again" up
    has_rows jobs_db.1 11
    remove jobs
}

pruning() {
    kept=$(docker volume create) other=$(docker volume create)
    project cache <<< "{services: {redis: {@redis, volumes: ['kept:/data']}}, volumes: {kept: {external: true, name: '$kept'}}}"
    check "cache has an anonymous volume" up
    add_keys cache_redis.1 a
    check "it is scaled to nothing" docker service scale cache_redis=0
    eventually "and has no container" not prints . containers cache
    check "a prune deletes another one" prints "^$other" docker system prune --force --volumes
    check "and keeps this one" docker volume inspect "$kept"
    check "cache is deployed" up
    has_keys cache_redis.1 100
    remove cache
}

holding() {
    project app << 'END'
services:
  migrate: {image: sqlite, command: "test $VERSION != 3"}
  web:
    @sqlite
    environment: [VERSION]
    volumes: ["./data:/data"]
    command: sh -c 'echo -n $VERSION >> /data/started; exec sleep 9999'
    depends_on: {migrate: {condition: service_completed_successfully}}
END
    for version in 1 2 2; do VERSION=$version check "version $version is deployed" up; done
    check "a rollback after an unchanged deploy" docker service rollback app_web
    check "starts the version before" prints '^121$' cat data/started
    VERSION=3 check "a migration fails" refuses 'migrate failed' up
    check "the old task crashes" docker kill "$(docker ps -qf name=app_web)"
    eventually "its version returns" prints '^1211$' cat data/started
    printf 'stop\nstart\n' >> "$work/1/orders"
    eventually "also after a restart of the engine" prints '^12111$' cat data/started
    eventually "which shows it" prints app_web docker ps
    check "it crashes again" docker kill "$(docker ps -qf name=app_web)"
    check "a rollback ends" timeout 2m docker service rollback app_web
    check "the held version has never started" prints '^121111$' cat data/started
    remove app
}

# A major upgrade: the old volume is the way back, and a restore in a profile fills the new one.
upgrading() {
    project rel-1/rel << 'END'
services:
  db: {@postgres, volumes: ["${VOLUME}:/data"]}
  restore:
    image: postgres
    profiles: [tools]
    restart: "no"
    command: sh -c 'psql -h db -U postgres -c "drop table if exists t" -f /dumps/dump; exit 1'
    volumes: ["./dumps:/dumps:ro"]
    depends_on: {db: {condition: service_healthy}}
volumes: {data: , data17: }
END
    mkdir dumps
    export VOLUME=data
    check "rel is deployed" up
    add_rows rel_db.1 50
    docker exec rel_db.1 pg_dump -h 127.0.0.1 -U postgres > dumps/dump
    VOLUME=data17
    check "the new volume gets a wrong row" eval 'up && sql rel_db.1 "create table t (n text)"'
    check "it is reset" eval 'waggle_on 1 project down && docker volume rm rel_data17 && up'
    check "and is empty" refuses 'does not exist' sql rel_db.1 'select * from t'
    check "the restore ends with an error" refuses 'restore failed' up restore
    add_rows rel_db.1 10
    check "the project restarts" waggle_on 1 project restart
    mv "$work/rel-1" "$work/rel-2" && cd "$work/rel-2/rel" || exit
    check "a new release folder takes over" up --take-over
    has_rows rel_db.1 60
    check "the upgrade is given up" told waggle_on 1 project down -vy
    said 'rel_data on node1 stays'
    VOLUME=data
    check "the old version is deployed" up
    has_rows rel_db.1 50
    remove rel
}

# It comes last, since it removes node2.
taking() {
    for n in 1 2; do
        project "on$n/site" << 'END'
services:
  db: {@postgres, volumes: ["data:/data", "./compose.yaml:/init:ro"]}
  web: {@sqlite, volumes: ["./my uploads:/data"], depends_on: {db: {condition: service_healthy}}}
volumes: {data: }
END
        mkdir 'my uploads' && touch 'my uploads/.gitkeep'
    done
    cd "$work/on1/site" || exit
    check "site is deployed" up
    add_rows site_db.1 20
    check "it has an upload" lite site_web.1 'insert into t values (1)'
    check "a move names the way" refuses "deploy --take-over' on node2" waggle_on 1 volume move site_db.1 node2
    before=$(containers site)
    NODE=2 check "a fresh clone cannot take over" refuses 'my uploads differs' up --take-over -f "$work/on2/site/compose.yaml"
    check "the services run where they were" test "$before" = "$(containers site)"
    add_rows site_db.1 20
    check "the advice is followed" prints 'the loss of node2 would stop db, web' follow 2 'docker|sudo|waggle'
    cd "$work/on2/site" || exit
    has_rows site_db.1 40
    check "the upload has come along" prints '^1$' lite site_web.1 'select count(*) from t'

    add_rows site_db.1 20
    check "the folders differ again" lite site_web.1 'insert into t values (2)'
    check "the flag accepts that" prints 'loss of node1' up --take-over --accept-difference --project-directory "$work/on1/site"
    has_rows site_db.1 60
    NODE=2 check "also on the way back" up --take-over --accept-difference
    add_rows site_db.1 20
    check "the database stops" docker service scale site_db=0
    eventually "and has no container" not prints site_db on 2 ps -a
    waggle_on 1 volume export site_data > "$work/backup.tar"
    check "it starts again" docker service scale site_db=1

    check "node2 is demoted" docker node demote node2
    eventually "and is no manager" not prints 'Reachable' docker node ls
    eventually "it is lost" on 2 swarm leave
    eventually "and counts as down" prints 'node2 +Down' docker node ls
    cd "$work/on1/site" || exit
    check "a take-over is refused" refuses 'node2 is down' up --take-over
    said 'note: node2 was not checked'
    check "the advice is followed" follow 1 'docker node rm'
    check "the outdated copy is not taken in silence" refuses 'an older copy' up --take-over
    check "it is deleted" docker volume rm site_data
    check "nor is an empty one" refuses 'no data in it' up --take-over
    check "the backup is restored" waggle_on 1 volume import site_data --node node1 --replace < "$work/backup.tar"
    check "node1 takes over" up --take-over
    has_rows site_db.1 80
    check "no problem is left" not grep problem: "$work/said"
}

failures=0
for part in ${PARTS:-scaling writers elsewhere folders stopping pruning holding upgrading taking}; do ("$part") || failures=$((failures + 1)); done
if [[ ${PARTS:-taking} == *taking ]]; then
    for n in 1 3; do kill_daemon "$n"; done
    start_daemon 3
    check "a restarted worker knows the home without a manager" refuses 'has its data on node1' on 3 create -v site_data:/data box:1 true
fi
[ "$failures" -eq 0 ]
