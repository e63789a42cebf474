# shellcheck shell=bash
# A stack on two guests that have Waggle, with an update, a lost node, and the routing mesh between them.
# shellcheck disable=SC2016 # The guests expand the variables of their commands.
declare work

# A health check in each second would take all of an emulated processor, and one alone can take a minute.
cat > "$work/share/shop.yml" << 'END'
services:
  web:
    image: busybox:1.36
    hostname: "web{{.Task.Slot}}"
    command: sh -c 'mkdir /www && hostname > /www/index.html && exec httpd -f -h /www'
    init: true
    ports: ["8080:80"]
    healthcheck: {test: wget -qO- 127.0.0.1, interval: 1m, start_interval: 20s, timeout: 5m, start_period: 10m}
    deploy: {replicas: 2}
END
printf '%s\n' '#!/bin/sh' 'printf "\r\n%s\n" "$REMOTE_ADDR"' > "$work/share/peer"
fetch() { client curl --noproxy '*' -fs -m 10 "http://$1" | grep "$2"; }

set_up() {
    local n=$1
    check "node$n passes the trial, and is set up" on "$n" 'waggle setup --check && waggle setup --yes'
    check "node$n has the images" on "$n" '
        mkdir -p box/bin && cp /usr/bin/busybox box/bin/ && chroot box /bin/busybox --install -s /bin
        install -D /mnt/peer box/cgi-bin/peer
        for tag in 1.36 1.37; do tar -C box -c . | docker import -m $tag -c "ENV PATH=/bin" - busybox:$tag; done'
}
for_both set_up
# Emulated guests pause for seconds.
check "the swarm is created" on 1 'docker swarm init --advertise-addr 192.0.2.1 --dispatcher-heartbeat 15s'
check "node2 joins" on 2 "$(on 1 'docker swarm join-token worker | grep docker')"
eventually "it has described itself" on 1 'docker node inspect node2 | grep NanoCPUs'
check "the stack is deployed" on 1 'docker stack deploy --detach=true -c /mnt/shop.yml shop'
for n in 1 2; do for task in 1 2; do eventually "web$task answers through node$n" fetch "192.0.2.$n:8080" "web$task"; done; done
for task in 1 2; do check "task $task finds the service" on 1 "docker exec shop_web.$task wget -qO- web | grep ^web"; done
check "the service is updated" on 1 'docker service update --detach --image busybox:1.37 shop_web'
eventually "the update completes" on 1 'docker service inspect -f "{{.UpdateStatus.State}}" shop_web | grep completed'

for n in 1 2; do
    check "node$n gets a task that tells its client's address" on 1 "docker service create -d --name peer$n -p 900$n:80 \
        --constraint node.hostname==node$n --stop-signal KILL busybox:1.36 httpd -f -h /"
    for entry in 1 2; do eventually "it sees the client through node$entry" fetch "192.0.2.$entry:900$n/cgi-bin/peer" 192.0.2.254; done
done
for n in 1 2; do eventually "node$n lists no problem" on "$n" 'waggle status > status && ! grep ^problem status'; done

# Whether a guest's task has a routing rule for each node: routes_answers N.
routes_answers() {
    on "$1" 'nsenter -n -t "$(docker inspect -f "{{.State.Pid}}" "$(docker ps -qf name=peer)")" ip rule | grep -c fwmark | grep -x 2'
}

lose_a_node() {
    cut_power 2
    eventually "node2 is down" on 1 'docker node ls | grep Down'
    for task in 1 2; do eventually "web$task answers on node1" fetch 192.0.2.1:8080 "web$task"; done
    check "the swarm is removed" on 1 'docker stack rm shop && docker node rm node2 && docker swarm leave --force'
}
