# shellcheck shell=bash disable=SC2016
# Types each command of the guides for DNS and gossip without a swarm, and checks their effects.
declare images root work
load '1 2' busybox
load 1 dnsmasq
# shellcheck source=../../transcript.sh
source "$root/Tests/Scripts/stacks/transcript.sh"
# shellcheck source=machines.sh
source machines.sh
cd "$work" || exit
guide=$work/guides.md
sed 's/^# /## /' "$root"/docs/guides/{dns,gossip,networks}.md > "$guide"

# Only a look may have to wait for gossip, for a check or for a program's start.
step() {
    local how=check
    [[ ! $2 =~ ^(dig|waggle\ records) ]] || how=eventually
    "$how" "${2%%$'\n'*}" shows "$@"
    [[ $2 != *promote* ]] || eventually "node2 is a manager" on 2 network inspect shop
}
section() { type_page < <(sed -n "/^## $1/,/^## /p" "${2:-$guide}"); }
# Whether node1's listener answers a name with exactly these addresses.
answers() { prints "^${2:-}$" xargs < <(at 1 dig +short -p "${port:-5300}" @127.0.0.1 "$1" | sort); }
# The same within a container: finds NODE ENGINE CONTAINER NAME [ADDRESSES]
finds() { prints "^${5:-}$" xargs < <(shows "$1" "$2 exec $3 nslookup -type=a $4." | sed -n 's/^Address: //p' | sort); }
is_open() { prints '(192\.0\.2\..|0\.0\.0\.0|\*):7946' at "$1" ss -Hlntu; }
is_well() { prints '"problems": *\[\]' waggle_on "$1" status --json; }
restart() {
    for n; do kill_daemon "$n"; done
    for n; do start_daemon "$n"; done
}

section 'Names by hand'
check "a daemon that was not told to join has no open port" not is_open 1
section 'Join a gossip cluster'
section 'Gossip keys'
section 'Health checks'
check "the failing endpoint has left the shared name" answers api 192.0.2.21
check "and keeps its own" answers api2 192.0.2.22
check "explain has the result" prints 'failing, last check: connection refused' waggle_on 1 explain api --from probe
check "so have the metrics" prints 'endpoint_failing.*api2.* 1' at 2 curl -s --noproxy '*' 127.0.0.1:9353/metrics
serve 192.0.2.22:8080
eventually "a pass brings it back" answers api '192.0.2.21 192.0.2.22'
waggle_on 2 endpoint drain api1
type_page < <(grep -e '--name api[12]' "$guide")
check "an endpoint of another service is not replaced" refuses 'belongs to the service api' \
    waggle_on 2 endpoint add --network lab.test --name api1 --service web --ip 192.0.2.23 --id api1
restart 1 2
eventually "the cluster and the drain outlast a restart of all nodes" answers api 192.0.2.22
waggle_on 2 endpoint undrain api1
eventually "undrain ends the drain" answers api '192.0.2.21 192.0.2.22'

section 'Docker containers'
check "the listener answers its machine" prints 192.0.2.9 at 1 dig +short @172.17.0.1 db
docker run -d --name plain --read-only busybox sleep 9999 > /dev/null
check "a container on the default bridge gets a sandbox" \
    waggle_on 1 sandbox add plain --pid "$(docker inspect -f '{{.State.Pid}}' plain)" --network lab.test
restart 1
for container in plain site-tools-1; do
    check "$container has Waggle's names after a restart" finds 1 docker "$container" db 192.0.2.9
    check "and those outside" finds 1 docker "$container" www.example.net 198.51.100.254
done
docker restart -t 0 plain > /dev/null
check "a restarted container has its own resolv.conf again" finds 1 docker plain www.example.net 198.51.100.254

section podman "$root/docs/guides/oci-hook.md"
check "--from takes a hooked container" prints 10.89.1.2 waggle_on 1 dig +short web --from web.1
check "and a network without a sandbox" prints 10.89.1.2 waggle_on 2 explain web --from front
check "dig says how to get one" refuses 'sandbox add probe --listen 127.0.0.1:0 --network front' waggle_on 2 dig web --from front
waggle_on 2 sandbox add probe --listen 127.0.0.1:0 --network front
check "which works" shows 2 'waggle dig +short web --from front' 10.89.1.2
hooked='podman --hooks-dir /etc/containers/oci/hooks.d run -d --annotation io.waggle.networks=front'
start_same() {
    check "a container starts on podman's default network" \
        shows "$1" "$hooked --name same --add-host nas:192.0.2.77 --annotation io.waggle.name=same$1 busybox sleep 9999"
}
start_same 1
# The two podmans share their list of used addresses, which two machines would not.
mv /run/containers/networks/ipam.db "$work"
start_same 2
mv "$work/ipam.db" /run/containers/networks
eventually "the doctor names their one address" refuses 'same1 and same2 of node2 both have the address 10.88.0.2' waggle_on 1 doctor
check "--add-host is in DNS" finds 1 podman same nas 192.0.2.77
check "for that container alone" finds 1 podman web nas
echo 'nameserver 192.0.2.253' > /etc/resolv.conf
eventually "a container follows the host's name server" finds 1 podman same www.example.net 198.51.100.253
restart 1
check "also after a restart" finds 1 podman same www.example.net 198.51.100.253
check "it joins another network" shows 1 'podman network connect front same'
eventually "and still asks Waggle first" shows 1 'podman exec same grep -m1 ^nameserver /etc/resolv.conf' 'nameserver 127.0.0.11'
for host in 50 51; do
    check "a neighbour without annotations starts" \
        shows 1 "podman rm -fi -t 0 near; podman run -d --name near --network front --ip 10.89.1.$host busybox sleep 9999"
    eventually "the container finds it by podman's resolver" finds 1 podman same near "10.89.1.$host"
done
resolver=$(cat /run/containers/networks/aardvark-dns/aardvark.pid)
kill -STOP "$resolver"
for name in near a b c; do shows 1 "podman exec same nslookup -type=a $name." > /dev/null 2>&1 || true; done
kill -CONT "$resolver"
eventually "and again after that resolver has hung" finds 1 podman same near 10.89.1.51
check "it leaves its first network" shows 1 'podman network disconnect podman same'
eventually "its name follows on the other node" finds 2 podman same same1 '10.89.1.[0-9]+'
check "which ends the problem" is_well 1
check "it leaves the last network" shows 1 'podman network disconnect front same'
eventually "and has no address" finds 2 podman same same1
restart 1
check "it returns" shows 1 'podman network connect front same'
eventually "and so does its name" finds 2 podman same same1 '10.89.1.[0-9]+'

mkdir -p bundle/rootfs
tar -C bundle/rootfs -xf "$images/busybox.tar"
runc spec -b bundle
jq --argjson guide "{$(sed -n '/^## runc/,/^## /s/^    //p' "$root/docs/guides/oci-hook.md")}" \
    '. + $guide | .process += {terminal: false, args: ["nslookup", "-type=a", "web"]}' bundle/config.json > bundle/new.json
mv bundle/{new,config}.json
check "runc's container has names from its start" shows 1 'runc --root runc run -b bundle bundle' 'Address: 10.89.1.2'

section "The machine's own programs"
echo 'nameserver 127.0.0.53' > /etc/resolv.conf
eventually "the daemon forwards to systemd-resolved" prints 127.0.0.53 waggle_on 1 status
check "which resolves other names" answers www.example.net 198.51.100.254
check "and denies a missing one, without a loop" prints NXDOMAIN at 1 dig +tries=1 +time=3 -p 5300 @127.0.0.1 missing.example.net

kill_daemon 2
eventually "explain names the node that a name went with" prints 'node2 had this name' waggle_on 1 explain cache --from probe
check "so does the doctor" refuses "node2 does not answer, and its names are gone.*waggle forget node2" waggle_on 1 doctor
check "its advice is followed" waggle_on 1 forget node2
check "and ends that" not prints 'names are gone' waggle_on 1 status
start_daemon 2
eventually "the node returns" answers cache 192.0.2.11
section 'Stop a node'
check "leave closes the port" not is_open 2
restart 1
check "for good" not is_open 1

section 'Plain Compose'
section 'A database outside'
client=(2 docker queue-queue-1)
for n in 1 2 1 2; do waggle_on "$n" audit > /dev/null; done
for n in 1 2; do check "one endpoint on two nodes is no problem on node$n" is_well "$n"; done
check "it is answered once" finds "${client[@]}" oldpg 192.0.2.21
waggle_on 2 endpoint rm oldpg
restart 1
eventually "it stays on the overlay without a task there" prints 'oldpg .* node1 ' waggle_on 2 records shop
eventually "the swarm has a leader" docker node ls
docker network create -d overlay --attachable spare > /dev/null
waggle_on 1 endpoint add --network spare --name nas --ip 192.0.2.77 > /dev/null
waggle_on 1 endpoint add --network shop --name late --ip 192.0.2.78 > /dev/null
docker network rm spare > /dev/null
docker network create -d overlay --attachable --subnet 10.9.0.0/24 spare > /dev/null
check "a service starts on both networks" docker service create -d --no-resolve-image --name app --network shop --network spare \
    --constraint node.hostname==node2 --host gate.test:host-gateway --host queue:192.0.2.1 busybox sleep 9999
eventually "an endpoint follows a network that is created again" finds 2 docker app.1 nas 192.0.2.77
check "a task's extra host is in DNS" finds 2 docker app.1 gate.test 172.17.0.1
check "unless a network has the name" finds 2 docker app.1 queue '10\.[0-9.]+'
check "an endpoint cannot take a service's name" refuses 'a service on the network shop has the name app' \
    waggle_on 1 endpoint add --network shop --name app --ip 192.0.2.79
docker service create -d --no-resolve-image --name late --network spare --replicas 0 busybox > /dev/null
eventually "and hides no later service of another network" finds 2 docker app.1 late '10.9.0.[0-9]+'
check "while others still find it" finds "${client[@]}" late 192.0.2.78
waggle_on 1 sandbox add spare --listen 127.0.0.1:5302 --network spare
port=5302 eventually "a manager's sandbox has the overlay's names" answers app '10.9.0.[0-9]+'

for n in 1 2; do
    docker run -d --name "pg$n" --network spare --network-alias pg --add-host own.test:192.0.2.80 \
        --health-cmd 'test ! -e /sick' --health-interval 500ms --health-retries 1 busybox sleep 9999 > /dev/null
done
mapfile -t own < <(docker inspect -f '{{.NetworkSettings.Networks.spare.IPAddress}}' pg1 pg2)
check "a standalone container's extra host is in DNS" finds 1 docker pg1 own.test 192.0.2.80
docker exec pg1 touch /sick
eventually "an unhealthy container leaves a shared name" finds 2 docker app.1 pg "${own[1]}"
check "and keeps its own" finds 2 docker app.1 pg1 "${own[0]}"
docker exec pg1 rm /sick
eventually "a healthy one returns" finds 2 docker app.1 pg '[0-9.]+ [0-9.]+'

cat > hole.yaml << 'END'
name: hole
services:
  dns:
    image: dnsmasq
    command: dnsmasq -d -R --address=/ads.test/0.0.0.0
    ports: ["192.0.2.1:53:53/udp", "192.0.2.1:53:53/tcp"]
END
check "a DNS server is published beside systemd-resolved" shows 1 'waggle deploy -f hole.yaml'
eventually "and answers" prints 0.0.0.0 dig +short +tcp @192.0.2.1 ads.test
kill "$(cat resolved.pid)"
eventually "systemd-resolved ends" not prints 127.0.0.53 at 1 ss -Hlntu
shows 1 'systemctl restart systemd-resolved'
eventually "and starts after it" prints 192.0.2.9 at 1 dig +short @127.0.0.53 db.lab.test
