# shellcheck shell=bash disable=SC2016
# With the kernel's WireGuard, a capture between the nodes never has the text of a network with default settings.
declare work space

boot 1 2
install_package 1 2
make_swarm 1 2
ip netns exec "$space" tcpdump -Z root -lnAi any --immediate-mode udp > "$work/capture" 2> /dev/null &
capture=$!
check "services run on node2" on 1 '
    docker network create -d overlay --attachable secret
    docker network create -d overlay --attachable --opt encrypted=false plain
    for network in secret plain; do
        docker service create -d --name $network --network $network --constraint node.hostname==node2 --stop-signal KILL \
            --hostname ${network}text nginx
        docker run -d --restart always --name ask-$network --network $network --stop-signal KILL nginx
    done'
hears() { on 1 "docker -H unix:///run/dockerd.sock exec ask-$1 /bin/busybox timeout 9 /bin/busybox wget -qO- http://${2:-$1}/hostname" | grep "$1text"; }
for network in plain secret; do eventually "the $network network carries its text" hears "$network"; done
check "the kernel encrypts" on 2 'lsmod | grep ^wireguard && ! pgrep wireguard-go'
address=$(on 1 'docker service inspect -f "{{(index .Endpoint.VirtualIPs 0).Addr}}" secret' | cut -d/ -f1)

for n in 1 2; do check "node$n flushes its firewall" on "$n" 'nft flush ruleset'; done
eventually "after a flush" hears secret
for n in 1 2; do check "Waggle stops on node$n" on "$n" 'systemctl stop "waggle*"'; done
check "without any daemon" hears secret "$address"
for n in 1 2; do check "Waggle starts on node$n" on "$n" 'systemctl start waggle'; done
eventually "after a restart" hears secret
check "Waggle crashes on node2" on 2 'systemctl kill -s KILL waggle'
check "during the crash" hears secret "$address"
restart_machine 2
eventually "after a reboot" hears secret

kill "$capture"
check "the capture has the plain text" grep -q plaintext "$work/capture"
check "it never has the secret text" not grep -q secrettext "$work/capture"
