# shellcheck shell=bash
# SRV records, queries from other nodes, and the zone for clients outside. node1 and node2 are managers.
declare work
declare -a daemons

check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
check "node2 joins" on 2 swarm join --token "$(docker swarm join-token -q manager)" 192.0.2.1:2377
check "node3 joins" on 3 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377
docker export "$(docker create box:1 sh)" | docker import -c 'ENV PATH=/bin' -c 'EXPOSE 9000/udp' - exposing > /dev/null
docker network create -d overlay shop > /dev/null
create() { check "$1 is created" docker service create -d --no-resolve-image --stop-signal KILL --name "$@"; }
create web --network name=shop,alias=store,alias='*.apps.example.com' --replicas 2 --constraint node.hostname!=node1 -p 8080:80 \
    -l waggle.port.http=80 -l waggle.port.metrics=9100 exposing busybox httpd -f -h /etc
create db --network name=shop,alias='*.db.example.com' --endpoint-mode dnsrr --constraint node.hostname==node3 -p mode=host,published=5432,target=80 box:1 sleep 999
create sick --network shop --health-cmd false --health-start-period 1h box:1 sleep 999

# is TEXT COMMAND...: whether the command's sorted lines are the text.
is() {
    local text
    text=$("${@:2}" | sort | xargs)
    echo "$text"
    [ "$text" = "$1" ]
}
from() { waggle_on 1 "$1" --from "${@:2}"; }
ports() { from dig db +short SRV "$1" | cut -d ' ' -f 3; }
eventually "a target port has SRV records, asked from a task on another node" is '80 80' ports _80._tcp.web
check "so has a port of the image" is '9000 9000' ports _9000._udp.web
check "and one with a name, also by an alias" is '9100 9100' ports _metrics._tcp.store
check "their addresses come along, also by TCP" prints '^[12]\.web\..*\sA\s+10\.0\.' from dig db +tcp SRV _http._tcp.web
kill_daemon 3
start_daemon 3
eventually "they outlast a restart" is '9000 9000' ports _9000._udp.web
check "a label is changed" docker service update -d --update-parallelism 0 --label-add waggle.port.metrics=9200 web
eventually "and its records follow" is '9200 9200' ports _metrics._tcp.web
check "unknown tasks are denied with authority" prints 'flags: qr aa' from dig db tasks.nothing
check "query takes dig's words" prints '^10\.0\.[0-9.]+$' from query db A web +short
address=$(from query db +short web)
check "also for an address" prints '^web\.shop\.$' from query db -x "$address" +short
check "a wildcard alias has the virtual IP" is "$address" from query db +short a.b.apps.example.com
check "or the tasks" is "$(from query web +short db)" from query web +short a.db.example.com
check "a short one gets a warning" prints 'a wildcard needs two labels' \
    sh -c 'docker service create -d --no-resolve-image --name short --network "name=shop,alias=*.com" --replicas 0 box:1 2>&1'
check "and has no effect" prints 'nothing local knows' waggle_on 1 explain --from db a.com
check "and for whole records" prints '^web\.\s+30\s+IN\s+A\s' from query shop web +noall +answer
check "an unknown asker is refused" refuses 'no sandbox, service, task, container or network nothing' from dig nothing web
explain() { waggle_on 1 explain --from db "$@"; }
check "explain names the node that it has asked" prints '^web A in db\.1\..* on node3$' explain web
check "it names a wildcard" prints '\*\.apps\.example\.com: found' explain a.apps.example.com
check "and who has the other types" prints 'other servers may' explain store TXT
check "its targets are those of the answer" prints 'SRV 10 100 80 web-1\.store\.shop\.$' explain _80._tcp.store.shop SRV
check "it knows aliases" prints 'similar name exists: store' explain stoer
check "and where SRV records are" prints 'SRV records of web are at .*_metrics._tcp.web' explain web SRV
eventually "it says why a task's name is missing" prints 'sick has no healthy task' explain sick.1
check "also with the network's name" prints 'sick has no healthy task' explain sick.shop
check "and that an upstream is dead" prints 'upstream 192.0.2.254:5300 does not answer' explain www.example.net

# outside NODE NAME [WORD...]
outside() { dig +norecurse +time=1 +tries=1 "@192.0.2.$1" "${2:+$2.}swarm.example.com" "${@:3}"; }
for n in 1 2; do eventually "node$n lists all nodes for the mesh" is '192.0.2.1 192.0.2.2 192.0.2.3' outside "$n" web +short; done
for n in 1 3; do
    check "dig on node$n asks the server that it is given" is 192.0.2.2 waggle_on "$n" dig --from db @192.0.2.1 +short node2.node.swarm.example.com
    check "and no other one" not waggle_on "$n" dig --from db @192.0.2.254 +time=1 +tries=1 web
done
check "a worker serves no zone" not outside 3 web
check "a host port is at its task's node, also by TCP" is 192.0.2.3 outside 1 db +short +tcp
check "SRV records have the published port" prints '^10 100 8080 node3.node.swarm.example.com.$' outside 1 _http._tcp.web SRV +short
check "a node has a name" is 192.0.2.2 outside 1 node2.node +short
check "the managers are the name servers" is 'node1.node.swarm.example.com. node2.node.swarm.example.com.' outside 2 '' NS +short
check "a service without a published port does not exist" prints 'status: NXDOMAIN' outside 1 sick
check "which is said with authority, and for 5 s" prints '^swarm.example.com.\s+5\s+IN\s+SOA' outside 1 sick
check "a name above others exists" prints 'status: NOERROR' outside 1 _tcp.web
check "other names are refused" prints 'status: REFUSED' dig @192.0.2.1 web
check "so is a transfer" prints 'Transfer failed' outside 1 '' AXFR
check "explain covers the zone" prints 'node1 +left out: it has no healthy task' waggle_on 1 explain db.swarm.example.com
for _ in $(seq 300); do echo web.swarm.example.com; done > "$work/flood"
check "a flood gets truncated replies" prints 'flags: qr aa tc' dig +norecurse +ignore @192.0.2.1 -f "$work/flood"
check "and its answers by TCP" test "$(dig +short @192.0.2.1 -f "$work/flood" | grep -c '^192')" -eq 900

check "a service that publishes port 53 gets a warning" prints 'managers serve the zone' \
    sh -c 'docker service create -d --no-resolve-image --name dns -p 53:53/udp --replicas 0 box:1 2>&1'
eventually "and the node reports it" prints 'the service dns publishes port 53 too' sh -c 'docker info 2>&1'
docker service rm dns > /dev/null
kill_daemon 3
WAGGLE_OVERLAY_PUBLISH=127.0.0.0/8 start_daemon 3
eventually "a node whose ports are closed is left out" is '192.0.2.1 192.0.2.2' outside 1 web +short
# On busy cores the graceful restart below outlasts three default heartbeats, and node3 would lose its task.
# The new period counts from a node's next heartbeat or session, so it is set one restart earlier.
eventually "managers wait longer for a node" docker swarm update --dispatcher-heartbeat 20s
kill_daemon 3
start_daemon 3
eventually "until they are open" is '192.0.2.1 192.0.2.2 192.0.2.3' outside 1 web +short

lists() { is "$1" eval "outside 1 ${2:-web} +short | cut -d . -f 4"; }
eventually "node3 has its new session" docker exec db.1 hostname
kill "${daemons[3]}"
wait "${daemons[3]}"
for round in $(seq 40); do
    [ "$round" -ne 30 ] || start_daemon 3
    { lists '1 2 3' && lists 3 db; } > "$work/output" || give_up "a daemon that restarts stays listed"
    sleep 0.2
done
at 1 nft 'add table ip cut; add chain ip cut in { type filter hook prerouting priority -400; udp dport 4788 drop; }'
eventually "node1 finds that it reaches no task" prints 'path to node3 is broken' sh -c 'docker info 2>&1'
begun=${EPOCHREALTIME/./}
eventually "and is left out" lists '2 3'
echo "figure: a node that knows of its broken port leaves the zone's answers after $(((${EPOCHREALTIME/./} - begun) / 1000)) ms"
at 1 nft delete table ip cut
eventually "until it does again" lists '1 2 3'
check "node1 is drained" docker node update --availability drain node1
eventually "a drained node is left out" lists '2 3'
check "but stays a name server" prints '^node1' outside 1 '' NS +short
check "node1 is active" docker node update --availability active node1
nsenter --net=/run/netns/node2 timeout 2m busybox httpd -f -p 8081 &
holder=$!
create held -p 8081:80 box:1 sleep 999
eventually "so is a node on which another program has the port" lists '1 3' held
check "which explain says" prints 'node2 +left out: another program has port 8081' waggle_on 1 explain held.swarm.example.com
docker service rm held > /dev/null
kill "$holder"

check "a public address has to be one" refuses 'invalid label waggle.address' docker node update --label-add waggle.address=www node2
at 2 ip address add 192.0.2.102/24 dev eth0
check "node2 gets one" docker node update --label-add waggle.address=192.0.2.102 node2
eventually "it replaces the advertised one" lists '1 102 3'
eventually "the doctor finds no name server there" refuses 'does not answer at its listed address 192.0.2.102:53' waggle_on 1 doctor
check "the address is removed" docker node update --label-rm waggle.address node2

kill_daemon 1
start_daemon 1
end=$((SECONDS + 120))
until lists '1 2 3' > /dev/null; do
    if prints NXDOMAIN outside 1 web > "$work/output" || [ "$SECONDS" -gt "$end" ]; then give_up "a manager that starts denies nothing"; fi
done
ip link set port2 down
begun=${EPOCHREALTIME/./}
eventually "a manager loses power, and leaves the answers without a quorum" is '192.0.2.1 192.0.2.3' outside 1 web +short
echo "figure: a dead node leaves the zone's answers after $(((${EPOCHREALTIME/./} - begun) / 1000)) ms"
ip link set port2 up
eventually "it comes back" is '192.0.2.1 192.0.2.2 192.0.2.3' outside 1 web +short
