# shellcheck shell=bash
# `waggle ui` in a headless Chromium. With SCREENSHOTS=DIRECTORY it keeps pictures of the page there.
declare waggle work

box=(--no-resolve-image --stop-signal KILL box:1 sleep 999)
create() { docker service create -d --network shop --name "$@"; }
check "services are created" eval "docker network create -d overlay --opt encrypted shop && echo hidden-secret | docker secret create key - &&
    create web --replicas 4 -p 8080:80 --secret key -e PASSWORD=hidden-value --update-delay 1h ${box[*]} &&
    create db --mount source=data,target=/data --constraint node.hostname==node2 -l com.docker.stack.namespace=store \
        --no-resolve-image --stop-signal KILL box:1 sh -c 'echo ready for connections; sleep 999' &&
    create worker --replicas 2 --restart-delay 1s --reserve-memory 256M --reserve-cpu 0.25 --no-resolve-image box:1 sh -c 'sleep 2; exit 7' &&
    create cache --reserve-memory 9000G ${box[*]} &&
    create migrate --mode replicated-job --restart-condition none --no-resolve-image box:1 sh -c 'exit 3' &&
    create backup --mode replicated-job -l 'waggle.schedule=0 3 * * *' ${box[*]} &&
    create search --constraint node.hostname==node2 --health-cmd 'echo no index; false' --health-interval 1s --health-start-period 1h ${box[*]}"
eventually "web runs" prints 4/4 docker service ls -f name=web
check "an update begins" docker service update -d --env-add A=1 web

WAGGLE_SOCKET=$work/1/waggle.sock "$waggle" ui > "$work/url" &
ui=$!
trap 'kill "$ui"; stop_nodes' EXIT
eventually "it prints a URL with a token" grep -E '^http://127\.0\.0\.1:[0-9]+/[0-9a-f]{32}/$' "$work/url"
url=$(cat "$work/url")
browse() { timeout 60 chromium --headless --no-sandbox --disable-gpu "--user-data-dir=$work/browser" --virtual-time-budget=1500 "$@" "$url${view:-}" 2> /dev/null; }
shows() { browse --dump-dom > "$work/page" && grep -E "$1" "$work/page"; }

eventually "the page shows the update's progress" shows '1 of 4 updated'
check "the nodes, the names and why a task is pending" eval "grep '[5-7] running tasks' $work/page && grep node2 $work/page && grep 10.0.1.0/24 $work/page && grep 'insufficient resources' $work/page"
check "a failed job is red" grep -E 'class="end bad">failed, 0 completed' "$work/page"
check "a task that is not healthy yet says so" grep 'has not passed a health check' "$work/page"
check "events are sentences, with failed tasks" grep -E 'Task migrate\.[a-z0-9]+ failed on node.: task: non-zero exit \(3\)\.' "$work/page"
picture() {
    [ -n "${SCREENSHOTS:-}" ] || return 0
    check "a picture is taken" browse "--window-size=1100,$2" "--screenshot=$SCREENSHOTS/$1.png"
    check "and a narrow, dark one" browse --window-size=500,1400 --force-dark-mode --blink-settings=preferredColorScheme=0 "--screenshot=$SCREENSHOTS/$1-narrow-dark.png"
}
first_service() { grep -oP 'id="services".*?#service=\K\w+' "$work/page"; }
check "services with a problem come first" test "$(first_service)" = "$(grep -oP 'id="alerts".*?>\K(cache|migrate)(?=:)' "$work/page")"
at 2 timeout 120 socat TCP-LISTEN:9090,reuseaddr /dev/null &
check "a service publishes a port that is held on node2" create held -p 9090:80 --constraint node.hostname==node1 "${box[@]}"
eventually "the service shows that node's problem" shows '<p class="bad">node2: [^<]*9090'
check "so does the node" grep -E 'node2</a></strong><span class="end"><span class="bad">[0-9] problem' "$work/page"
check "the doctor names the service" refuses '9090.*affects held' waggle_on 1 doctor
check "the metrics count it" prints 'service_problems\{service="held"\} [1-9]' at 1 curl --noproxy '*' -fs 127.0.0.1:9353/metrics
check "an event says what has changed, without its value" grep -E 'Service web was [a-z]+: Env\.A \(not set\) → \(hidden\)' "$work/page"
check "a node shows what is reserved" grep -E '>[0-9.]+ of [0-9]+ CPUs<.*>[0-9.]+ of [0-9.]+ GiB<' "$work/page"
short() { waggle_on 1 doctor > "$work/doctor" 2>&1; for text; do grep -E "$text" "$work/doctor" || return; done; }
eventually "the doctor lists what has been short for a minute" short '^worker: 2 tasks keep ending: .*exit \(7\)\. Fix: ' \
    '^cache: 1 task waits: no suitable node' '^migrate: its last run has failed'
check "but no update, start period or job that is not due" not short '^(web|search|backup|db):'
check "a manager's status has them, and succeeds" prints '^problem +worker: 2 tasks' waggle_on 1 status
check "the node still counts as healthy" at 1 curl --noproxy '*' -fs 127.0.0.1:9353/healthz
check "services have a metric of their own" prints 'service_short\{service="worker",cause="crashing"\} 1' \
    at 1 curl --noproxy '*' -fs 127.0.0.1:9353/metrics
check "which is not the node's" prints '^waggle_problems 0' at 1 curl --noproxy '*' -fs 127.0.0.1:9353/metrics
check "the page's first line counts them" shows 'id="verdict"[^>]*><strong class="bad">[4-9] problems'
check "equal errors are merged" grep -E '>[0-9]+ tasks</span><span class="bad">failed</span>task: non-zero exit \(7\)' "$work/page"
check "also among the events" grep -E 'exit \(7\)\.</span><span class="quiet">[0-9]+ times' "$work/page"
picture swarm 1400
check "the service is removed" docker service rm held
eventually "the problem ends" not prints 9090/tcp get "${url}overview"
view='#filter=store' check "the URL filters by stack" shows 'href="#service=db"'
check "which leaves out other services" not grep 'href="#service=web"' "$work/page"
view='#service=backup' check "a job shows its schedule" shows '0 3 \* \* \* \(UTC\)'
view='#service=db' check "a service shows its task with node and address" shows '>Image<.*db\.1</a><span class="quiet">box:1</span>.*>node2</a><span class="quiet">10\.0\.1\.'
check "its volume's home, and no logs" eval "grep 'data on node2' $work/page && grep 'waggle ui --logs' $work/page"
view=#node=$(docker node inspect -f '{{.ID}}' node2)
check "a node shows its address, tasks and problems" shows '192\.0\.2\.2'
check "all of them" eval "grep '>db.1<' $work/page && grep -E 'id=\"problems\"[^>]*><li' $work/page"
picture node 600
kill "$ui"
WAGGLE_SOCKET=$work/1/waggle.sock "$waggle" ui --logs > "$work/url2" &
ui=$!
eventually "it starts again with logs" grep http "$work/url2"
url=$(cat "$work/url2") view='#service=db'
eventually "the service shows its last lines" shows 'db\.1 \| ready for connections'
picture service 600
view='#service=search' eventually "and the output of a failed health check" shows 'search\.1, exit code 1: no index'
view=
check "it asks a task on another node" prints 'on node2' get "${url}explain?name=web&sandbox=db"
check "it has no secret or environment value" not prints 'hidden-|aGlkZGVu' get "${url}overview"
check "it explains a name" prints 'similar name exists: web' get "${url}explain?name=wbe&sandbox=shop"
check "a wrong token is refused" refuses 403 get "${url%/*/}/0123/overview"
check "so is another host" refuses 403 get -H 'Host: example.org' "$url"
check "and a change" refuses 405 get -X POST "${url}overview"
# Another program owns a table with the name of the resolver's.
inner=(nsenter --net --target "$(on 2 inspect -f '{{.State.Pid}}' "$(on 2 ps -qf name=db.1)")")
{ echo 'delete table ip waggle-dns; add table ip waggle-dns { flags owner; }'; sleep 20; } | "${inner[@]}" nft -i > /dev/null &
eventually "a resolver whose rules cannot be restored is a problem" prints 'resolves no names' waggle_on 2 status
eventually "until they are" not prints 'resolves no names' waggle_on 2 status
check "a task fails with markup in its reason" create odd --mount 'type=bind,source=/<img src=x>,target=/x' "${box[@]}"
eventually "it stays text" shows '&lt;img src=x&gt;'
kill_daemon 1
eventually "the page says that it has lost the daemon" shows 'Lost the daemon'
