# shellcheck shell=bash
# With default settings, nothing of a container crosses the nodes' link in clear text, and encryption never fails in silence.
declare work
# shellcheck source=capture.sh
source capture.sh
cd "$work" || exit
mkdir broken
ln -s /bin/false broken/wg
restart() { kill_daemon "$1" && start_daemon "$1"; }
restart_without_tools() { PATH=$work/broken:$PATH restart "$1"; }
join() { on "$1" swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377; }
close() { at "$1" nft "table inet closed { chain in { type filter hook input priority 0; udp dport 4788 drop; }; }"; }
open() { at "$1" nft delete table inet closed; }
up() { waggle_on 1 deploy 2>&1; }
fetch() { docker exec "shop-client-1" busybox timeout 3 busybox wget -qO- "http://$1/sesame-marker"; }
from_mesh() { at 1 curl --noproxy '*' -fsS -m 3 127.0.0.1:8080/sesame-marker; }
write_project() {
    cat > compose.yaml << END
name: shop
services:
  payroll-office:
    image: box:1
    command: sh -c 'echo \$\$WORD | tee /sesame-marker; exec busybox httpd -f -h /'
    environment: {WORD: sesame-marker}
    ports: ["8080:80"]
    stop_signal: SIGKILL
    deploy: {placement: {constraints: [node.hostname==$1]}}
  client: {image: box:1, command: sleep 9999, stop_signal: SIGKILL, deploy: {placement: {constraints: [node.hostname==node1]}}}
networks: {default: {driver_opts: {${2:-}}}}
END
}
use_every_path() {
    start_capture
    check "the project is deployed" up
    for name in payroll-office tasks.payroll-office; do eventually "$name answers" fetch "$name"; done
    eventually "so does the mesh" from_mesh
    check "its log arrives" prints sesame-marker docker service logs shop_payroll-office
    check "a command runs there" prints sesame-marker docker exec shop-payroll-office-1 cat /sesame-marker
    end_capture
}

restart_without_tools 1
check "a swarm begins without WireGuard" docker swarm init --advertise-addr 192.0.2.1
write_project node1
check "its single node runs a project" up
eventually "with its network" fetch payroll-office
eventually "and its port" from_mesh
check "and no fault" finds_none 1 'encrypt|WireGuard'
check "a second node is refused with the fix" refuses 'node1 cannot encrypt; there, install wireguard-tools' join 2
restart 1
restart_without_tools 2
eventually "so is a node without tools" refuses 'this node cannot encrypt: install wireguard-tools' join 2
restart 2
eventually "with them it joins" join 2
close 3
check "a closed port is named" refuses 'has joined the swarm, but .*open port 4788/udp' join 3
eventually "by the doctor too" refuses 'node3: port 4788/udp gets no packets' waggle_on 1 doctor
open 3
eventually "until it is open" finds_none 1 '4788|encrypt'
[ -e /sys/module/wireguard ] || check "the doctor names the slow program" grep 'the slow wireguard-go' <(waggle_on 1 doctor)

write_project node2
use_every_path
check "the link has carried WireGuard's packets" prints . tcpdump -nr "$work/capture" udp port 4788
for text in sesame-marker payroll-office; do check "and no $text" not is_captured "$text"; done

address=$(docker exec shop-payroll-office-1 busybox hostname -i | cut -d' ' -f1)
docker exec shop-client-1 sh -c "busybox ping -qi 0.02 -c 200 $address > /ping 2>&1 &"
restart 2
eventually "the pings end" docker exec shop-client-1 busybox grep transmitted /ping
check "a daemon's restart has lost none" docker exec shop-client-1 busybox grep ' 0% packet loss' /ping
restart_without_tools 3
eventually "a node that has lost its tools is listed" refuses 'node3 cannot encrypt.*install wireguard-tools' waggle_on 1 doctor

check "the project ends" waggle_on 1 project down
for n in 3 2 1; do on "$n" swarm leave --force > /dev/null; done
WAGGLE_OVERLAY_ENCRYPTED=false restart 1
check "a swarm begins with overlay.encrypted: false" docker swarm init --advertise-addr 192.0.2.1
check "a node joins" join 2
check "also one without tools" join 3
write_project node2
use_every_path
for text in sesame-marker payroll-office; do check "the link has $text" is_captured "$text"; done
check "the doctor names the clear networks" grep 'ingress, shop_default crosses between nodes in clear text' <(waggle_on 1 doctor)

restart 1
eventually "the swarm has its leader" docker node ls
check "with the default again, unchanged files are deployed" up
check "and their network stays as it is" not prints encrypted docker network inspect shop_default
eventually "a first encrypted network is refused for missing tools" \
    refuses 'node3 cannot encrypt.*install wireguard-tools.*encrypted=false' docker network create -d overlay vault
check "that advice works" docker network create -d overlay --opt encrypted=false open
kill_daemon 3
eventually "node3 is down" prints 'node3 +Down' docker node ls
close 2
sed 's/^name: shop/name: next/; /ports:/d' compose.yaml > next.yaml
check "a deploy is refused for a closed port" refuses 'node2: port 4788/udp gets no packets.*encrypted=false' waggle_on 1 deploy -f next.yaml
check "before it has changed anything" not prints next_ docker network ls
open 2
check "a node that is down refuses nothing" waggle_on 1 deploy -f next.yaml
check "and the new network is encrypted" prints encrypted docker network inspect next_default
WAGGLE_OVERLAY_ENCRYPTED=false restart 2
check "node2 becomes a manager" docker node promote node2
eventually "managers that differ are listed" prints 'managers differ in overlay.encrypted.*node2' waggle_on 1 status
