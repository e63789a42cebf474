# shellcheck shell=bash
# `waggle ui` in a headless Chromium. With SCREENSHOTS=DIRECTORY it keeps pictures of the page there.
declare waggle work

box=(--no-resolve-image --stop-signal KILL box:1 sleep 999)
create() { docker service create -d --network shop --name "$@"; }
check "services are created" eval "docker network create -d overlay --opt encrypted shop && echo hidden-secret | docker secret create key - &&
    create web --replicas 4 -p 8080:80 --secret key -e PASSWORD=hidden-value --update-delay 1h ${box[*]} &&
    create db ${box[*]} && create cache --reserve-memory 9000G ${box[*]}"
eventually "web runs" prints 4/4 docker service ls -f name=web
check "an update begins" docker service update -d --env-add A=1 web

WAGGLE_SOCKET=$work/1/waggle.sock "$waggle" ui > "$work/url" &
ui=$!
trap 'kill "$ui"; stop_nodes' EXIT
eventually "it prints a URL with a token" grep -E '^http://127\.0\.0\.1:[0-9]+/[0-9a-f]{32}/$' "$work/url"
url=$(cat "$work/url")
browse() { timeout 60 chromium --headless --no-sandbox "--user-data-dir=$work/browser" --virtual-time-budget=1500 "$@" "$url" 2> /dev/null; }
shows() { browse --dump-dom > "$work/page" && grep -E "$1" "$work/page"; }

eventually "the page shows the update's progress" shows '1 of 4 updated'
check "the nodes, the names and why a task is pending" eval "grep '5 running tasks' $work/page && grep node2 $work/page && grep 10.0.1.0/24 $work/page && grep 'insufficient resources' $work/page"
if [ -n "${SCREENSHOTS:-}" ]; then
    check "a picture is taken" browse --window-size=1100,820 "--screenshot=$SCREENSHOTS/light.png"
    check "and a narrow, dark one" browse --window-size=500,1400 --force-dark-mode --blink-settings=preferredColorScheme=0 "--screenshot=$SCREENSHOTS/narrow-dark.png"
fi
check "it has no secret or environment value" not prints 'hidden-|aGlkZGVu' get "${url}overview"
check "it explains a name" prints 'similar name exists: web' get "${url}explain?name=wbe&sandbox=shop"
check "a wrong token is refused" refuses 403 get "${url%/*/}/0123/overview"
check "so is another host" refuses 403 get -H 'Host: example.org' "$url"
check "and a change" refuses 405 get -X POST "${url}overview"
check "a task fails with markup in its reason" create odd --no-resolve-image box:1 '<img src=x>'
eventually "it stays text" shows '&lt;img src=x&gt;'
kill_daemon 1
eventually "the page says that it has lost the daemon" shows 'Lost the daemon'
