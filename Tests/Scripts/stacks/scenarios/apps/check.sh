# shellcheck shell=bash
# Real programs get the same requests under Compose and under `waggle deploy`: at first, after a kill, and after a change.
declare images

for n in 1 2; do on "$n" import -c 'ENV PATH=/usr/sbin:/usr/bin:/opt/conda/bin' "$images/apps.tar" apps > /dev/null; done
wg() { docker run -i --rm --network none apps wg "$@"; }
GATEWAY_KEY=$(wg genkey < /dev/null)
laptop_key=$(wg genkey < /dev/null)
gateway=$(wg pubkey <<< "$GATEWAY_KEY")
LAPTOP=$(wg pubkey <<< "$laptop_key")
export GATEWAY_KEY LAPTOP

# `way` is compose or waggle.
inside() { if [ "$way" = compose ]; then docker exec "apps-$1-1" sh -ec "$2"; else docker exec "apps_$1.1" sh -ec "$2"; fi; }
up() { if [ "$way" = compose ]; then docker compose -f "$1" up -d; else waggle_on 1 deploy -f "$1"; fi; }
started() { inside "$1" 'cut -d " " -f 22 /proc/1/stat'; }
is_new() { [ "$(started "$1")" -gt "$2" ]; }
s3() { get --aws-sigv4 aws:amz:us-east-1:s3 -u minioadmin:minioadmin -H x-amz-content-sha256:UNSIGNED-PAYLOAD "${@:2}" "http://192.0.2.1:9000/$1"; }
stores_object() { { s3 files -I || s3 files -X PUT; } && s3 files/a -X PUT -d "$1" && prints "$1" s3 files/a; }
shares_silence() {
    inside client "amtool --alertmanager.url=http://alerts2:9093 silence add -a test -c $1 alertname=x"
    prints "$1" get http://192.0.2.1:9093/api/v2/silences
}
through_vpn() {
    on 2 run --rm --cap-add NET_ADMIN --device /dev/net/tun apps sh -ec "
        wireguard-go wg0; echo $laptop_key > /key
        wg set wg0 private-key /key peer $gateway endpoint 192.0.2.1:51820 allowed-ips 0.0.0.0/0
        ip address add 10.99.0.2/24 dev wg0; ip link set wg0 up; ip route add 192.0.2.254 dev wg0; busybox ping -c 1 -W 3 192.0.2.254"
}
serve() {
    local mark=$way-$1
    eventually "$mark: Node listens on its hostname" prints node get http://192.0.2.1:3000
    eventually "$mark: MinIO stores an object" stores_object "$mark"
    eventually "$mark: ZooKeeper has a quorum" prints 'Mode: (leader|follower)' inside client 'echo srvr | curl -sm 3 telnet://zoo2:2181'
    eventually "$mark: MongoDB takes a write" \
        inside client "python -c \"import pymongo; pymongo.MongoClient('mongo', replicaSet='rs', timeoutMS=3000).a.b.insert_one({})\""
    eventually "$mark: RabbitMQ has both members" inside rabbit1 '/usr/lib/rabbitmq/bin/rabbitmqctl await_online_nodes 2 -t 10'
    eventually "$mark: the Alertmanagers share a silence" shares_silence "$mark"
    eventually "$mark: Traefik routes by its default rule" prints ^root: get -H 'Host: site-apps' http://192.0.2.1:8082/passwd
    eventually "$mark: nginx trusts its proxy" prints '^192.0.2.254$' get http://192.0.2.1:8081
    eventually "$mark: dnsmasq answers on eth0" prints '^192.0.2.77$' dig +short +time=1 -p 5353 @192.0.2.1 nas.lan
    eventually "$mark: the WireGuard gateway forwards" through_vpn
    eventually "$mark: etcd replicates" prints "$mark" inside client "etcdctl --endpoints etcd1:2379 put a $mark; etcdctl --endpoints etcd2:2379 get a"
    eventually "$mark: Redis replicates" prints "$mark" inside client "redis-cli -h redis set a $mark; redis-cli -h replica get a"
    eventually "$mark: NATS has its route" prints '"num_routes": 1' inside client 'curl -sm 3 nats1:8222/routez'
    eventually "$mark: Mosquitto keeps a message" \
        prints "$mark" on 2 run --rm apps sh -c "mosquitto_pub -h 192.0.2.1 -r -t a -m $mark; mosquitto_sub -h 192.0.2.1 -t a -C 1 -W 2"
    eventually "$mark: rsync allows a host by name" inside client 'rsync --contimeout 3 rsync::etc/passwd /tmp'
}

for way in ${WAYS:-compose waggle}; do
    # shellcheck source=/dev/null
    source kept.sh
done
[ -z "${ONLY_KEPT:-}" ] || return 0

for way in ${WAYS:-compose waggle}; do
    export VERSION=1
    killed=()
    check "$way starts the proxy" up edge.yaml
    check "and the other programs" up compose.yaml
    serve first
    for service in node minio3 zoo2 mongo rabbit2 alerts2 site nginx dnsmasq gateway etcd2 replica nats2 mosquitto rsync; do
        old=$(started "$service")
        # The command may end with its container.
        inside "$service" 'kill -9 -1' || [ $? = 137 ]
        killed+=("$service $old")
    done
    for entry in "${killed[@]}"; do eventually "$way: ${entry% *} has started again" is_new "${entry% *}" "${entry#* }"; done
    serve killed
    VERSION=2
    check "$way replaces them" up compose.yaml
    serve changed
    if [ "$way" = waggle ]; then
        # Ports and names count after a minute.
        sleep 80
        check "none of them has a problem" not prints '"check":"service"' eval 'waggle_on 1 doctor --json || true'
    fi
    [ "$way" = waggle ] || for file in compose edge; do check "Compose removes them" docker compose -f "$file.yaml" down --volumes; done
done
