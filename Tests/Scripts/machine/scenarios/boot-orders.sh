# shellcheck shell=bash disable=SC2016
# Whichever daemon starts first, the engine's networks keep working and the machine is no router.

boot 1
install_package 1
check "a failed setup is rolled back" on 1 '
    mkdir -p /run/systemd/system/docker.service.d
    printf "[Service]\nExecStartPre=/usr/bin/test ! -S /run/dockerd.sock\n" > /run/systemd/system/docker.service.d/fault.conf
    waggle setup --yes 2>&1 | grep "nothing was changed"
    rm /run/systemd/system/docker.service.d/fault.conf
    docker version -f {{.Server.Components}} | grep -v Waggle'
check "containers run on a bridge network" on 1 '
    docker network create app
    docker run -d --restart always --stop-signal KILL --network app -p 9000:80 nginx
    docker run -d --restart always --stop-signal KILL --name closed nginx'
make_swarm 1
check "a standalone container runs on a network of the swarm" on 1 '
    docker network create -d overlay --attachable back
    docker service update -d --network-add back web
    docker run -d --name early --restart always --stop-signal KILL --network back nginx \
        sh -c "busybox nslookup -type=a web. > /first; exec busybox sleep 9999"'
client ip route add 172.17.0.0/16 via 192.0.2.1

is_good_neighbour() {
    eventually "the service answers" answers 192.0.2.1:8080
    eventually "the first instruction of a restarted container has found the service" on 1 '
        docker exec early busybox grep -q ^busybox /proc/1/cmdline
        docker exec early busybox cat /first | grep "^Address: 10"'
    check "the first instruction of a task reaches it" on 1 '
        docker service create --name first --mode replicated-job --restart-condition none --network shop nginx \
            busybox wget -q -O - http://web/hostname
        docker service ps --format "{{.CurrentState}}" first | grep ^Complete
        docker service rm first'
    eventually "the bridge container answers" answers 192.0.2.1:9000
    check "the gateway bridge has its subnet" on 1 'ip -4 address show waggle_gwbridge | grep 172.19.0.1/16'
    check "an unpublished port answers on the node" on 1 'curl -fs 172.17.0.2/hostname'
    check "and not for a neighbour" not answers 172.17.0.2
    check "dockerd has closed the firewall" on 1 'iptables -S FORWARD | grep "P FORWARD DROP"'
    check "the neighbour table is raised" on 1 '[ "$(sysctl -n net.ipv4.neigh.default.gc_thresh3)" = 65536 ]'
}

echo "Waggle first, dockerd long after"
on 1 'mkdir /etc/systemd/system/docker.service.d
    printf "[Service]\nExecStartPre=/bin/sleep 70\nTimeoutStartSec=300\n" > /etc/systemd/system/docker.service.d/late.conf'
restart_machine 1
is_good_neighbour
check "the shutdown did not wait for containers" not on 1 '
    journalctl -b -1 -u docker --reverse | sed "/Processing signal/q" | grep "failed to exit"'

echo "dockerd first"
on 1 'rm /etc/systemd/system/docker.service.d/late.conf; systemctl disable waggle.service'
restart_machine 1
check "Waggle is not running" not on 1 'systemctl is-active waggle'
check "the first command starts it" on 1 'docker service ls'
is_good_neighbour
