# shellcheck shell=bash
# A project goes from Compose to `waggle deploy` with its data and its image, and each deploy ends with the truth.
declare work

echo "{version: 0.1, storage: {filesystem: {rootdirectory: $work/registry}}, http: {addr: ':5000'}}" > "$work/registry.yml"
timeout 20m docker-registry serve "$work/registry.yml" &> /dev/null &
registry=$!
trap 'kill "$registry"; stop_nodes' EXIT
mkdir -p "$work"/{shop,copy/shop,db}
cp compose.yaml "$work/shop"
cd "$work/shop" || exit
echo TOKEN=open-sesame > .env
printf 'FROM box:1\nCOPY compose.yaml /built\n' > Dockerfile

publish() {
    echo "$1" > "$work/db/version"
    on 2 build -q -t 192.0.2.254:5000/db:1 -f - "$work/db" <<< $'FROM box:1\nCOPY version /\nVOLUME /kept /own' &&
        on 2 push -q 192.0.2.254:5000/db:1
}
up() { waggle_on 1 deploy "$@" 2>&1 | tee "$work/said"; }
said() { check "it says '$1'" prints "$1" cat "$work/said"; }
running() { for n in 1 2; do on "$n" ps -q; done | sort; }
in_db() { docker exec shop_db.1 sh -c "$1"; }

check "the registry has a database" publish one
check "Compose runs it" docker compose up -d db
check "it has data" docker compose exec db sh -c 'echo -n a > /data/f; echo -n b > /kept/f'
check "the registry's tag moves on" publish two
check "Compose stops" docker compose stop
check "its containers are in the way" refuses 'Compose still has the containers shop-db-1' up
sed -n '/:\/own/d; s/^    //p' "$work/said" > compose.override.yaml
check "Compose ends" docker compose down
check "a worker refuses" refuses 'docker node promote' waggle_on 2 deploy
check "the stack is printed" prints '"waggle.after": "db"' up --print
check "without the secret" not grep sesame "$work/said"
check "the plan has the services" refuses '^\+ service shop_web' up --plan
check "neither has changed anything" test ! -e uploads -a -z "$(docker service ls -q)"

check "the project is deployed" up --profile more
cat "$work/said"
said 'shop_migrate +completed'
said "web stays on this node: it mounts $work/shop/uploads"
check "its build answers on the other node at once" get 192.0.2.2:8080/built
check "the loopback port answers here" at 1 curl --noproxy '*' -fsS 127.0.0.1:8081/built
check "not from outside" not get 192.0.2.1:8081/built
check "nor on the other node" not at 2 curl --noproxy '*' -fsS -m 3 127.0.0.1:8081/built
check "data and image are Compose's" prints '^abone$' in_db 'echo -n c > /own/f; cat /data/f /kept/f /version'
check "its name has only the virtual IP" prints '^1$' docker exec shop_web.1 sh -c 'nslookup -type=a db | busybox grep -c ^Name'
check "the other node has that image too" prints one docker exec shop_far.1 cat /version

check "the database cannot be scaled" refuses "'scale: 2'" docker service scale -d shop_db=2
check "nor its volume deleted" refuses 'deployed project shop' docker volume rm shop_data
check "the worker gives no empty one" refuses 'has its data on node1' on 2 create -v shop_data:/data box:1 true

before=$(running)
check "a service is left over" docker service create -d --no-resolve-image --replicas 0 --name shop_old -l com.docker.stack.namespace=shop box:1
check "it is deployed again, without the profile" up --remove-orphans
said 'shop_old: removed'
check "no task was replaced or removed" test "$(running)" = "$before"
check "what had exited has run again" prints '^2 ' wc -l uploads/runs
check "a pull updates it" up --pull always -f compose.yaml -f compose.override.yaml -f - <<< 'services: {migrate: !reset null, once: !reset null, far: !reset null, web: !reset null}'
said 'no longer has shop_far'
check "the image's own volume has lasted" prints '^abctwo$' in_db 'cat /data/f /kept/f /own/f /version'

CODE=3 check "a failed job fails the deploy" refuses 'migrate: .*exit \(3\)' up
said '\| \(hidden\)'
cp compose.yaml Dockerfile .env "$work/copy/shop"
check "another folder is refused" refuses "deployed from $work/shop on node1.*--take-over" up --project-directory "$work/copy/shop"
check "it cannot take over without the data" refuses 'its data is in' up --project-directory "$work/copy/shop" --take-over

# other KEYS: deploys a second project with one service.
other() { up -p other -f - <<< "services: {a: {image: 'box:1', command: sleep 9999, stop_signal: SIGKILL, $1}}"; }
check "a port of another stack is refused" refuses 'refused: .*8080' other 'ports: ["8080:80"]'
check "no node allows privileges" refuses 'service a: .*engine.security' other 'privileged: true'
check "nothing was created" not docker network inspect other_default
timeout 2m nsenter --net=/run/netns/node1 socat TCP-LISTEN:9000 - < /dev/null &> /dev/null &
holder=$!
check "a port that a program has fails the deploy" refuses '^a: .*9000' other 'ports: ["9000:80"]'
kill "$holder"
check "a task has a port of its node" other 'ports: ["192.0.2.1:9001:80"]'
check "it is scaled to nothing" docker service scale --detach other_a=0
eventually "and ends" not prints Running docker service ps --format '{{.CurrentState}}' other_a
check "its port is free at once" at 1 python3 -c 'import socket; socket.socket().bind(("192.0.2.1", 9001))'

# Pi-hole's ports, beside a program at the address of systemd-resolved.
stub() {
    timeout 2m nsenter --net=/run/netns/node1 busybox httpd -f -h /etc -p 127.0.0.53:53 &
    holder=$!
    eventually "the stub listens" at 1 curl --noproxy '*' -fsS -m 3 127.0.0.53:53/services
}
hole() { up -p other -f - <<< "services: {a: {image: 'box:1', command: busybox httpd -f -h /bin -p 53, stop_signal: SIGKILL, ports: [$1]}}"; }
stub
check "port 53 of all addresses gets advice" refuses 'on one address.*ADDRESS:53:53' hole '"53:53"'
check "which works" hole '"192.0.2.1:53:53/tcp", "192.0.2.1:53:53/udp"'
check "the task answers" get -o /dev/null 192.0.2.1:53/sh
{ kill "$holder" && wait "$holder"; } || true
stub
kill "$holder"
check "UDP is free there too" at 1 python3 -c 'import socket; socket.socket(type=socket.SOCK_DGRAM).bind(("127.0.0.53", 53))'
