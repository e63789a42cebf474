# shellcheck shell=bash
# PostgreSQL keeps each committed row through a rename: pinned or not, replicated or global, with and without --prune.
declare work
load "1 2" postgres

# Writes the file of a stack such as `pinned-global-prune`, whose database has this name: describe STACK NAME.
describe() {
    local more=
    [[ $1 != pinned-* ]] || more+='\n      labels: {waggle.volumes: pinned}'
    [[ $1 != *-global-* ]] || more+='\n      mode: global\n      placement: {constraints: [node.hostname==node2]}'
    sed "s/^  db:/  $2:/; s/^    deploy:/&$more/" ../postgres/stack.yml > "$work/$1.yml"
}
ship() { docker stack deploy --resolve-image never --detach=true -c "$work/$1.yml" "${@:2}" "$1"; }
containers() { for n in 1 2; do on "$n" ps -qf "name=$1" | sed "s/^/$n /"; done; }
# Runs a statement in each container of the services whose names begin like this.
sql() {
    local n id status=1
    while read -r n id; do
        on "$n" exec "$id" psql -h /tmp -U postgres -Atc "$2" && status=0
    done < <(containers "$1")
    return "$status"
}
# Adds a row at each server of a stack, and notes those that were committed.
insert() { sql "$1_" 'insert into orders default values' 2> /dev/null | grep INSERT >> "$work/$1.rows"; }
has_rows() { [ "$(sql "$1_postgres" 'select count(*) from orders')" -eq "$(wc -l < "$work/$1.rows")" ]; }

stacks=({pinned,plain}-{replicated,global}-{prune,keep})
for stack in "${stacks[@]}"; do
    describe "$stack" db
    check "$stack is deployed" ship "$stack"
done
for stack in "${stacks[@]}"; do
    eventually "$stack has a table" sql "${stack}_db" 'create table orders (id serial)'
    check "and a row" insert "$stack"
done
# A write within five seconds would count as part of the first deploy.
sleep 5

for stack in "${stacks[@]}"; do
    describe "$stack" postgres
    if [[ $stack == *-prune ]]; then
        check "$stack is renamed" ship "$stack" --prune
    else
        check "the plan of $stack names the old service" refuses "would wait: .*remove ${stack}_db" \
            waggle_on 1 plan stack deploy --resolve-image never -c "$work/$stack.yml" "$stack"
        check "$stack is renamed" ship "$stack"
        eventually "so does its task" prints "remove ${stack}_db" docker service ps --no-trunc "${stack}_postgres"
    fi
    for _ in 1 2 3 4 5; do insert "$stack" || true; done
    check "it has one server at most" test "$(containers "${stack}_" | wc -l)" -le 1
    [[ $stack == *-prune ]] || check "the old service is removed" docker service rm "${stack}_db"
    eventually "the new one answers" sql "${stack}_postgres" 'select 1'
    check "and takes a row" insert "$stack"
    check "it restarts" docker service update -d --no-resolve-image --force "${stack}_postgres"
done
for stack in "${stacks[@]}"; do
    eventually "$stack has restarted" prints completed docker service inspect -f '{{.UpdateStatus.State}}' "${stack}_postgres"
    eventually "it has every committed row" has_rows "$stack"
done
