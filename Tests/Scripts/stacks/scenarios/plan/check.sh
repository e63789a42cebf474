# shellcheck shell=bash
# `waggle plan` says what a deploy then does, and changes nothing.
declare root work

plan() { waggle_on 1 plan "$@"; }
# exits STATUS COMMAND...
exits() { if "${@:2}"; then return 1; else [ $? -eq "$1" ]; fi; }
objects() {
    for kind in network secret config service; do
        docker "$kind" ls --format "$kind {{.Name}}" -f label=com.docker.stack.namespace
    done | sort
}
listed() { jq -r ".$1[] | \"\\(.kind) \\(.name)\"" "$work/plan" | sort; }
is_removed() { docker stack rm s; [ -z "$(objects)" ]; }
starting() { jq -r '(.started + .restarted)[], .unplaced[].task | split(".")[0]' "$work/plan" | sort -u; }
unscheduled_jobs() {
    docker stack services -q s | xargs docker service inspect |
        jq -r '.[] | select(.JobStatus and (.Spec.Labels["waggle.schedule"] | not)).Spec.Name' | sort
}
planned() { plan --json "$@" > "$work/plan"; }

docker network create -d overlay public > /dev/null
echo pem | docker secret create shop-certificate - > /dev/null
mapfile -t stacks < <(grep -rlE '^services:' "$root/fixtures" --include '*.yml' --include '*.yaml' | sort)
check "fixtures has stacks" test "${#stacks[@]}" -gt 0
for file in "${stacks[@]}"; do
    words=(stack deploy --resolve-image never -c "$file" s)
    check "${file#"$root/"} has a plan" exits 5 planned "${words[@]}"
    check "which changes nothing" test -z "$(objects)"
    check "it is deployed" docker "${words[@]}"
    check "with the objects of the plan" diff <(listed created) <(objects)
    planned "${words[@]}" || true
    check "a second plan changes no object" jq -e '.created + .changed + .removed + .refused == []' "$work/plan"
    check "and only starts the jobs without a schedule" diff <(unscheduled_jobs) <(starting)
    starting >> "$work/jobs"
    before=$(objects)
    exits 5 planned stack rm s
    check "the plan of its removal has them all" diff <(listed removed) - <<< "$before"
    eventually "it is removed" is_removed
done
check "some of these stacks have such a job" test -s "$work/jobs"

export TOKEN=first-password REPLICAS=3 NODE=node1 MEMORY=4M
words=(stack deploy --resolve-image never -c stack.yml shop)
running() { docker stack ps shop -f desired-state=running --format '{{.Name}} {{.ID}} {{.CurrentState}}' | awk '$3 == "Running" { print $1, $2 }' | sort; }
count() { [ "$(running | wc -l)" -eq "$1" ]; }
check "a stack is deployed" docker "${words[@]}"
eventually "it runs" count 5
running > "$work/before"
TOKEN=second-password REPLICAS=2 NODE=node2
check "a plan for changes exits with 5" exits 5 plan "${words[@]}"
cp "$work/output" "$work/text"
cat "$work/text"
check "it names each field" grep -qx '    Mode.Replicated.Replicas: 3 -> 2' "$work/text"
check "and a variable" grep -qx '    Env.TOKEN: (hidden) -> (hidden)' "$work/text"
check "but no value of one" not grep -q password "$work/text"
check "it warns of a volume that is left" grep -q 'shop_db.1 would start on node2, without its data in shop_data on node1' "$work/text"
exits 5 planned "${words[@]}"
check "nothing has changed" diff "$work/before" <(running)
check "the deploy" docker "${words[@]}"
replaced() { running | comm -13 "$work/before" - | cut -d ' ' -f 1; }
as_planned() { diff <(jq -r '.restarted[]' "$work/plan") <(replaced) && count 4; }
eventually "restarts the tasks of the plan" as_planned
check "a second plan is empty" prints '^No changes' plan "${words[@]}"
MEMORY=9999G
check "a task that fits no node is named" prints 'shop_web.1 would wait: no suitable node \(insufficient resources' exits 5 plan "${words[@]}"
escape=(service update --label-add $'note\e[2J=text' shop_web)
check "a label's control character is escaped" prints 'note.*\[2J: \(not set\) -> ' exits 5 plan "${escape[@]}"
check "and never printed" not grep -q $'\e' <(plan "${escape[@]}")
exits 5 planned "${escape[@]}"
check "but JSON has the exact text" jq -e '.changed[0].fields | any(.field == "Labels.note\u001b[2J")' "$work/plan"
check "a refusal is named" refuses '! refused: .*waggle.image' plan service update --label-add waggle.image=x shop_web
check "a drain lists the task that finds no other node" prints 'shop_db.1 would wait' exits 5 plan node update --availability drain node2
check "docker's own options are refused" refuses 'expected a command of stack' plan -- --host "$DOCKER_HOST" stack rm shop
DOCKER_CONTEXT=elsewhere check "a context does not count" exits 5 plan stack rm shop
check "the stack is still there" docker stack ps shop
check "a worker makes no plans" refuses 'not a swarm manager' waggle_on 2 plan stack rm shop
