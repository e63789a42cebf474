# shellcheck shell=bash
# Random commands on a project with PostgreSQL: each has its effect, or changes nothing and names the one that has.
# Each of SEEDS types STEPS commands; the odd ones keep the data on the worker.
# shellcheck disable=SC2016 # eval expands the variables.
declare root work

load '1 2' postgres
releases=(conda compose2)
compose() { DOCKER_HOST=unix://$work/$node/waggle.sock timeout 60 "$root/.build-tools/$release/bin/docker-compose" "$@"; }
engine() { on "$node" "$@"; }
waggle() { waggle_on "$node" "$@"; }
sql() { docker exec database psql -h 127.0.0.1 -U postgres -Atc "$1"; }
# These ask the engines themselves.
both() { for n in 1 2; do docker -H "unix://$work/$n/engine/engine.sock" "$@"; done | sort; }
ids() { both ps -q -f "name=^shop_$1"; }
everything() { both ps -q && both ps -aq -f label=com.docker.compose.oneoff && both volume ls -q && both network ls -q && docker service ls; }
has() { [ "$(ids "$1" | wc -l)" = "$2" ]; }
is_new() { ids "$1" | grep -vxF "$before"; }
started() { docker service ps -q -f desired-state=running shop_db 2> /dev/null || true; }
# A prune may have removed a stopped container.
is_restarted() { has db 1 && [[ -z $containers || $containers == *"$(ids db)"* ]] && [ "$(started)" != "$task" ]; }
lists() { [ "$(grep -c . "$work/said")" = "$(ids '' | wc -l)" ]; }
counts() { grep -x "$rows" "$work/said"; }
count="psql -h db -U postgres -Atc 'select count(*) from t'"

# Each with what has to be true if it succeeds.
commands=(
    'compose ps -q => lists' 'compose logs db => grep "ready to accept" "$work/said"'
    "compose exec -T db $count => counts" "compose run --rm --no-deps web $count => counts" "compose run --no-deps web $count => counts"
    "compose run --rm web $count => counts" 'compose stop db => has db 0' 'compose start db => has db 1' 'compose restart db => is_restarted'
    'compose kill => has "" 0' 'compose pause => has "" 0' 'compose down => false' 'compose down -v --remove-orphans => false'
    'compose rm -sfv db => false' 'compose up -d => false' 'compose up -d --no-recreate db => has db 1' 'compose create => false'
    'compose up -d --force-recreate web => is_new web' 'compose scale web=3 => has web 3'
    'engine stop database => has db 0' 'engine volume rm shop_data => false' 'engine system prune -f --volumes => true' 'engine volume prune -af => true'
    'waggle project stop => has "" 0' 'waggle project stop db => has db 0' 'waggle project start => has db 1 && ! has web 0'
    'waggle project start web => has db 1' 'waggle project restart db => is_restarted' 'waggle project down => has "" 0'
    'waggle project down -vy => ! both volume ls | grep shop_' 'waggle deploy => has "" 2' 'waggle deploy --no-deps web => is_new web'
    'waggle deploy --force-recreate db => is_new db' 'waggle deploy --scale web=2 => has web 2'
)

# Whether a failure names another command, or says that the thing is not there.
is_explained() {
    grep -E "'waggle (project|deploy)|on a manager|[Nn]o such (container|volume)" "$work/said" ||
        { has db 0 && grep -E 'not running|^psql: ' "$work/said"; }
}

type_one() {
    local entry=${commands[RANDOM % ${#commands[@]}]}
    node=$((RANDOM % 5 ? 1 : 2)) release=${releases[RANDOM % 2]} VERSION=$((VERSION + 1)) before=$(everything) task=$(started) containers=$(both ps -aq -f name=^shop_db)
    local what="node$node, $release: ${entry% =>*}"
    if eval "${entry% =>*}" &> "$work/said" < /dev/null; then
        check "$what has its effect" eval "cat $work/said; ${entry#*=> }"
        [[ $entry != *'down -vy'* ]] || rows=0
    else
        check "$what says why it fails" eval "cat $work/said; is_explained"
        grep -q '^psql: ' "$work/said" || check "and has changed nothing" diff <(echo "$before") <(everything)
    fi
}

keeps_rows() {
    rows=$((rows + 1))
    check "the database has $rows rows" prints "^$rows$" sql 'create table if not exists t (n int); insert into t values (1); select count(*) from t'
}

for seed in ${SEEDS:-1 2}; do
    RANDOM=$seed rows=0
    export HOME_NODE=$((seed % 2 + 1)) VERSION=0
    for step in $(seq "${STEPS:-60}"); do
        if ((step % 15 == 0)) || [ -z "$(docker service ls -q)" ]; then check "seed $seed, step $step: a deploy works" waggle_on 1 deploy; fi
        has db 0 || keeps_rows
        type_one
    done
    check "the project is removed" waggle_on 1 project down --volumes --yes
done
