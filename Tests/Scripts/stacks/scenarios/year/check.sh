# shellcheck shell=bash
# The shop of docs/guides/stacks.md on three managers, under a steady load and the guide's alerts: releases with broken
# ones among them, rollbacks, a drain and a rebalance, a lost node, and a restore from an export.
# KIND is `project` or `stack`. SHORT=1 has three releases in place of twenty, and does not wait for the doctor.
declare images root work
declare -a engines
kind=${KIND:-stack}
# A project that mounts Docker's socket stays on the node that has deployed it.
home=$([ "$kind" = project ] && echo 1 || echo 3)
# The database would take its two minutes to stop.
trap 'for n in 1 2 3; do on "$n" ps -q | xargs -r docker -H "unix://$work/$n/engine/engine.sock" kill; done &> /dev/null || true; stop_nodes' EXIT
releases=$([ -n "${SHORT:-}" ] && echo 3 || echo 20)

check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
for n in 2 3; do check "node$n joins" on "$n" swarm join --token "$(docker swarm join-token -q manager)" 192.0.2.1:2377; done
load 1 traefik postgres
mkdir "$work/shop"
cd "$work/shop" || exit
check "the ACME server has a certificate" openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=acme \
    -addext subjectAltName=IP:192.0.2.254 -keyout "$work/acme.key" -out acme.pem
cat > "$work/pebble.json" << END
{"pebble": {"listenAddress": "192.0.2.254:14000", "managementListenAddress": "192.0.2.254:15000",
            "certificate": "$PWD/acme.pem", "privateKey": "$work/acme.key", "httpPort": 80, "tlsPort": 443}}
END
echo '192.0.2.2 shop.test' > "$work/hosts"
mount --bind "$work/hosts" /etc/hosts
PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 "$images/pebble" -config "$work/pebble.json" &> "$work/pebble.log" &
engines+=($!)
eventually "it runs" get --cacert acme.pem -o "$work/root.pem" https://192.0.2.254:15000/roots/0
build_images() {
    local image
    for image in proxy=traefik:v3 db=postgres:17 app=shop-base; do
        check "${image#*=} is built" docker build -q -f "$root/Tests/Scripts/stacks/scenarios/example/images.Dockerfile" \
            --target "${image%=*}" -t "${image#*=}" .
    done
}
build_images

sed -n '/^    groups:/,/^$/s/^    //p' "$root/docs/guides/monitoring.md" > "$work/rules.yml"
cat > "$work/prometheus.yml" << END
global: {scrape_interval: 2s, evaluation_interval: 2s}
rule_files: [$work/rules.yml]
scrape_configs: [{job_name: waggle, static_configs: [{targets: ['192.0.2.1:9353', '192.0.2.2:9353', '192.0.2.3:9353']}]}]
END
mkdir "$work/prometheus"
tar -C "$work/prometheus" -xf "$images/prometheus.tar"
env -u http_proxy "$work/prometheus/bin/prometheus" --config.file "$work/prometheus.yml" --storage.tsdb.path "$work/prometheus/data" \
    --web.listen-address 192.0.2.254:9090 &> "$work/prometheus.log" &
engines+=($!)
alerts() { get http://192.0.2.254:9090/api/v1/alerts | jq -r '"alerts:", (.data.alerts[].labels | "\(.alertname) \(.service)")'; }

export DOMAIN=shop.test ACME_SERVER=https://192.0.2.254:14000/dir
# The nodes share one /run/docker.sock, which is the first one's.
sed 's/node.role == manager/node.hostname == node1/' "$root/docs/guides/shop.yml" > compose.yaml
echo 'services: {proxy: &always {restart: unless-stopped}, app: *always, db: *always}' > compose.override.yaml
# ship NUMBER [COMMAND [OPTION...]]
ship() {
    printf 'FROM shop-base\nCOPY version /www/\n%s\n' "${2:+CMD $2}" > Dockerfile
    echo "$1" > version
    docker build -q -t shop-app . || return
    if [ "$kind" = project ]; then
        waggle_on "${NODE:-1}" deploy "${@:3}" 2>&1
    else
        docker stack deploy --detach=true -c compose.yaml shop
    fi
}
fetch() { get --cacert "$work/root.pem" "https://shop.test/$1"; }
serves() { prints "^$1\$" eval "fetch 'version?[1-6]' | sort -u | xargs"; }
is_settled() { prints '^(completed|rollback_completed|none)$' docker service inspect -f '{{or .UpdateStatus.State "none"}}' shop_app; }
rows() { docker exec shop_db.1 psql -U postgres -Atc 'select count(*) from orders'; }
# Each answer is the number of orders, so a smaller one than before shows a lost row.
lost_nothing() { sort -c -n -u "$work/orders" && [ "$(tail -n 1 "$work/orders")" -le "$(rows)" ] && wc -l "$work/orders"; }
start_load() {
    while sleep 0.5; do fetch cgi-bin/order 2> /dev/null | grep -x '[0-9]\+' || true; done > "$work/orders" &
    orders=$!
    engines+=("$orders")
}
stop_database() {
    if [ "$kind" = project ]; then waggle_on 1 project stop db; else docker service scale shop_db=0 && not prints shop_db on 3 ps; fi
}
start_database() { if [ "$kind" = project ]; then waggle_on 1 project start db; else docker service scale shop_db=1; fi; }

head -c 24 /dev/urandom | base64 | docker secret create password - > /dev/null
check "release 0 is shipped" ship 0
eventually "the shop answers" serves 0
start_load
eventually "a shop without a backup raises an alert" prints 'BackupIsOld shop_backup' alerts
check "the backup starts" waggle_on 1 jobs run shop_backup
eventually "it completes" prints 'shop_backup.*complete' waggle_on 1 jobs
eventually "which ends the alert" not prints BackupIsOld alerts
check "the dumps are copied off their node" prints 'day.sql' eval 'waggle_on 2 volume export shop_backups | tar -t'

# Of five releases, the second and the third are broken.
good=0
for release in $(seq "$releases"); do
    if ((release % 5 != 2 && release % 5 != 3)); then
        check "release $release is shipped" ship "$release"
        eventually "and served" serves "$release"
        [ "$kind" = project ] || eventually "by all replicas" is_settled
        good=$release
    elif [ "$kind" = project ]; then
        check "release $release fails" refuses "'waggle project rollback -p shop'" ship "$release" 'exit 1'
        ((release % 5 == 2)) || check "the printed command goes back" waggle_on 1 project rollback -p shop
    else
        check "release $release is shipped" ship "$release" 'exit 1'
        eventually "and rolled back" prints rollback_completed docker service inspect shop_app
    fi
    eventually "the shop serves release $good" serves "$good"
done
check "no order is lost" lost_nothing

if [ "$kind" = stack ]; then
    if ! prints 'shop_db.1 .* node3' waggle_on 1 volume ls > /dev/null; then
        check "the database moves to node3" waggle_on 1 volume move shop_db.1 node3
    fi
    if prints '^shop_backups.* node2' waggle_on 1 volume ls > /dev/null; then
        check "the dumps leave node2" waggle_on 1 volume move shop_backups node1
    fi
    check "node2 is drained" docker node update --availability drain node2
    eventually "and empty" not prints shop_ on 2 ps
    eventually "the shop serves on" serves "$good"
    check "node2 returns" docker node update --availability active node2
    eventually "the app has both replicas" prints '^2/2' docker service ls -f name=shop_app --format '{{.Replicas}}'
    check "a rebalance names its moves" prints 'shop_app.[12]: node. -> node2' waggle_on 1 rebalance
    eventually "and fills node2" prints 'healthy.*shop_app' on 2 ps
    check "no order is lost" lost_nothing
fi

eventually "the database stops" stop_database
for volume in data backups certificates; do
    waggle_on 2 volume export "shop_$volume" --live > "$work/$volume.tar" || give_up "shop_$volume is exported"
done
exported=$(tail -n 1 "$work/orders")
check "it starts again" start_database
eventually "orders go on" prints . eval "tail -n 1 '$work/orders' | grep -vx $exported"

ip link set "port$home" down
export DOCKER_HOST=unix://$work/2/waggle.sock
lost=$SECONDS
kill "$orders"
eventually "the loss of the database's node raises an alert" prints 'ServiceIsDown shop_db' alerts
eventually "the doctor names its data" prints 'with the data of .*shop_data.*: docker node demote' eval "waggle_on 2 doctor | tee '$work/advice' || true"
check "its advice is followed" eval "$(grep -om 1 'docker node demote \w* && docker node rm --force \w*' "$work/advice")"
while [ -z "${SHORT:-}" ] && [ "$SECONDS" -lt $((lost + 100)) ]; do
    waggle_on 2 doctor > "$work/output" 2>&1 && [ "$SECONDS" -ge $((lost + 73)) ] && give_up "the doctor lists a shop that is down"
    sleep 3
done
check "the export is restored on node2" waggle_on 2 volume import shop_data --node node2 --replace < "$work/data.tar"
if [ "$kind" = project ]; then
    for volume in backups certificates; do
        check "so is shop_$volume" waggle_on 2 volume import "shop_$volume" --node node2 --replace < "$work/$volume.tar"
    done
    ln -sfn "$work/2/engine/engine.sock" /run/docker.sock
    sed -i 's/== node1/== node2/' compose.yaml
    load 2 traefik postgres
    build_images
    NODE=2 check "node2 takes the project over" ship "$good" '' --take-over
fi
eventually "the database has all orders up to the export" eval "[ \"\$(rows)\" -ge $exported ]"
eventually "the shop takes orders" prints '^[0-9]+$' fetch cgi-bin/order
eventually "which ends the alert" not prints ServiceIsDown alerts
