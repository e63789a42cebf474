# shellcheck shell=bash
# Nodes with only IPv6 move from Docker's swarm, and their tasks keep the way out by IPv6.
# shellcheck source=../moving/machines.sh
source ../moving/machines.sh

ip address add 2001:db8::fe/64 dev lan nodad
for n in 1 2; do
    inside "$n" sh -c "ip address add 2001:db8::$n/64 dev eth0 nodad && ip -4 address flush dev eth0"
    echo '{"log": {"level": "info"}}' > "$work/$n/waggle.json"
    chmod 640 "$work/$n/waggle.json"
    check "node$n has a gateway bridge with IPv6" inside "$n" docker network create --ipv6 --subnet fd00:5::/64 \
        -o com.docker.network.bridge.name=docker_gwbridge docker_gwbridge
done
check "Docker's swarm is created" docker swarm init --advertise-addr 2001:db8::1
join[-1]='[2001:db8::1]:2377'
check "node2 joins" inside 2 docker swarm join --token "$(docker swarm join-token -q worker)" "${join[-1]}"
docker network create -d overlay shop > /dev/null
for n in 1 2; do
    check "web$n is created" docker service create -d --no-resolve-image --name "web$n" --hostname "task$n" --network shop \
        --stop-signal KILL --constraint "node.hostname==node$n" box httpd -f -h /etc
done
eventually "both run" runs 2 web1 web2

head -c 32 /dev/urandom | base64 > "$work/key"
save swarm
start_joining 2
check "the manager moves, and says what it sets" prints overlay.outboundIPv6 inside 1 "${import[@]}"
check "the worker has followed" have_joined
check "its file has kept its mode and its keys" test "$(stat -c %a "$work/2/waggle.json") $(jq -r .log.level "$work/2/waggle.json")" = "640 info"
eventually "the tasks reach each other" prints task2 in_task web1 node1 wget -qO- web2/hostname
for n in 1 2; do check "web$n reaches a host by IPv6" in_task "web$n" "node$n" busybox ping -c 1 -W 5 2001:db8::fe; done
