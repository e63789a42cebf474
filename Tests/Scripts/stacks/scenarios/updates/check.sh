# shellcheck shell=bash
# UPDATES updates, in both orders, lose no request behind Traefik's defaults or with `waggle.balance=local`.
# With FAMILY=6 the nodes have only IPv6.
declare work

load "1 2" busybox
load 1 traefik
manager=192.0.2.1
if [ "${FAMILY:-4}" = 6 ]; then
    manager='[2001:db8::1]'
    ip address add 2001:db8::fe/64 dev lan nodad
    for n in 1 2; do at "$n" sh -c "ip address add 2001:db8::$n/64 dev eth0 nodad && ip -4 address flush dev eth0"; done
fi
check "the swarm is created" docker swarm init --advertise-addr "$manager:2377"
check "node2 joins" on 2 swarm join --token "$(docker swarm join-token -q worker)" "$manager:2377"
deploy shop
services=([80]=routed [81]=local [82]=plain)
for port in "${!services[@]}"; do
    eventually "${services[port]} has both tasks" prints 2/2 docker service ls -f "name=shop_${services[port]}"
    eventually "it answers" get "$manager:$port/hostname"
done
left=$(get "$manager:81/hostname?[1-200]" | grep -vc node1 || true)
echo "figure: with waggle.balance=local, $left of 200 connections left the node (goal: 0)"

# Updates the service of a port while a client asks it.
update() {
    local round orders=(stop-first start-first)
    curl --noproxy '*' -s -m 3 --rate 20/s -o /dev/null -w '%{stderr}%{http_code} %{time_total} %header{date}\n' "$manager:$1/hostname?[1-20000]" 2> "$work/codes$1" &
    trap 'kill $!' EXIT
    for round in $(seq "${UPDATES:-2}"); do
        check "${services[$1]}: update $round" docker service update -q --force --no-resolve-image --update-monitor 1s \
            --update-order "${orders[round % 2]}" "shop_${services[$1]}"
    done
}
updates=()
for port in "${!services[@]}"; do
    update "$port" &
    updates+=($!)
done
for pid in "${updates[@]}"; do wait "$pid"; done
for port in "${!services[@]}"; do
    echo "figure: IPv${FAMILY:-4}, ${services[port]}: $(grep -vc ^200 "$work/codes$port") of $(wc -l < "$work/codes$port") requests lost in ${UPDATES:-2} updates (goal: 0)"
done
check "none was lost" not grep -v -C 1 ^200 "$work"/codes*
check "none has left" test "$left" = 0
