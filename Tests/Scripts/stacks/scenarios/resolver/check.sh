# shellcheck shell=bash
# No query goes where its container could not send it, a stopped service's name leads nowhere else, and a manager sees
# the queries of all nodes. node1 has a stub like that of systemd-resolved; node2 asks the server behind it.
declare waggle work

# shellcheck source=../distance/links.sh
source ../distance/links.sh
stub=203.0.113.53 outer=203.0.113.254
timeout 20m ./server.py 192.0.2.254 "$outer" > "$work/outer" &
helpers=($!)
timeout 20m nsenter --net=/run/netns/node1 ./server.py 127.0.0.53 "$stub" > "$work/stub" &
helpers+=($!)
trap 'kill "${helpers[@]}"; stop_nodes' EXIT
mkdir -p /run/systemd/resolve
echo 'nameserver 192.0.2.254' > /run/systemd/resolve/resolv.conf
kill_daemon 1 && start_daemon 1 --upstream 127.0.0.53
kill_daemon 2 && start_daemon 2 --upstream 192.0.2.254

eventually "a network is created" docker network create -d overlay shop
create_on_shop plain --mode global --dns-search corp.example
create_on_shop vpn --mode global --cap-add NET_ADMIN
create_on_shop db --constraint node.hostname==node1
# Whether a task gets an address, or none: gets NODE SERVICE NAME [ADDRESS]
gets() { [ "$(inside "$1" "$2" dig +short +time=5 +tries=1 @127.0.0.11 "$3" 2>&1)" = "${4:-}" ]; }
for service in plain vpn; do
    eventually "the stub serves $service" gets 1 "$service" a.example "$stub"
    eventually "and so does a server outside" gets 2 "$service" a.example "$outer"
done

check "a task closes its way to the server" inside 2 vpn ip route add blackhole 192.0.2.254
check "it gets no answer" gets 2 vpn secret.example
kill_daemon 2 && start_daemon 2 --upstream 192.0.2.254
eventually "nor after a restart" gets 2 vpn secret.test
check "another task does" gets 2 plain b.example "$outer"
router=$(inside 1 vpn ip route show default | cut -d ' ' -f 3)
check "a task starts a VPN that leaves the LAN out" inside 1 vpn ip -batch - << END
tuntap add dev tun0 mode tun
link set tun0 up
route add 192.0.2.254 via $router
route add 0.0.0.0/1 dev tun0
route add 128.0.0.0/1 dev tun0
END
check "it gets the server behind the stub" gets 1 vpn c.example "$outer"
check "the VPN takes the LAN too" inside 1 vpn ip route del 192.0.2.254
check "then it gets no answer" gets 1 vpn secret.example
check "the VPN ends" inside 1 vpn ip link del tun0
check "and the stub serves it again" gets 1 vpn d.example "$stub"
ip netns add closed
ip -n closed link set lo up
for flags in "" "--upstream 127.0.0.53"; do
    # shellcheck disable=SC2086
    check "a sandbox has no way out" waggle_on 1 sandbox add closed --netns /run/netns/closed --network lab $flags
    name=${flags:+named} && name=${name:-secret}
    check "only a server that its user names is asked" test "$(ip netns exec closed dig +short @127.0.0.11 "$name.example")" = "${flags:+$stub}"
done
check "no server has seen a secret name" not grep secret "$work/outer" "$work/stub"

WAGGLE_SOCKET=$work/1/waggle.sock timeout 20m "$waggle" queries --from plain db > "$work/queries" &
helpers+=($!)
WAGGLE_SOCKET=$work/1/waggle.sock timeout 20m "$waggle" queries --failed --json > "$work/failed" &
helpers+=($!)
address=$(inside 1 plain dig +short @127.0.0.11 db)
is_shown() { gets "$1" vpn db "$address" && gets "$1" plain db "$address" && grep -E " node$1  plain\..*  db  A  NOERROR  $address  local  [0-9]+[mu]s$" "$work/queries"; }
for n in 1 2; do eventually "the manager sees a query on node$n" is_shown "$n"; done
check "and only those of that service" not grep vpn "$work/queries"
kill_daemon 2 && start_daemon 2 --upstream 192.0.2.254
: > "$work/queries"
eventually "also after a restart there" is_shown 2
check "an unknown asker is refused" refuses 'no service, task or sandbox nosuch' waggle_on 1 queries --from nosuch
check "records takes a name" prints "tasks.db +A +$address" waggle_on 2 records db

check "the service stops" docker service scale -d db=0
eventually "its name is empty" gets 2 plain db
check "and not found under the search domain" gets 2 plain db.corp.example
check "with a TTL of 0" prints '\s0\sIN\sSOA' eval 'gets 2 plain db; inside 2 plain dig @127.0.0.11 db.corp.example'
eventually "the failure is shown" grep '"name":"db.corp.example".*"rcode":"NXDOMAIN"' "$work/failed"
check "another container has that host" gets 1 plain db.corp.example "$stub"
sleep 2
check "and so has this one, two seconds later" gets 2 plain db.corp.example "$outer"
check "a misspelt network is named" prints 'did you mean shop' eval 'waggle_on 1 endpoint add --network shopp --name x --ip 10.9.9.9 2>&1'
