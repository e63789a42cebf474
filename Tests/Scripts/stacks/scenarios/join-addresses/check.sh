# shellcheck shell=bash
# After `waggle join` over a VPN, gossip follows a new address in that subnet, and never opens the public one.
declare work
ip link add vpn netns node1 type veth peer name vpn netns node2
for n in 1 2; do
    printf '%s\n' "address add 100.64.0.$n/24 dev vpn" 'link set vpn up' 'route add default via 192.0.2.254' | ip -n "node$n" -batch -
done
# Gives node2 this address on the VPN, or none.
renumber() {
    ip -n node2 address flush dev vpn
    [ -z "${1:-}" ] || ip -n node2 address add "$1" dev vpn
}
restart() { kill_daemon 2 && start_daemon 2 "$@"; }
open_addresses() { at 2 ss -Hlntu 'sport = 7946' | awk '{ print $5 }' | sort -u | xargs; }
is_open_at() { prints "^${1:+$1:7946}$" open_addresses; }
is_member_at() { prints "^node2 +$1:7946 +alive" waggle_on 1 members; }
is_answered() { prints '^192.0.2.11$' at 1 dig +short -p 5300 @127.0.0.1 cache; }
is_back_at() {
    eventually "node1 knows node2 at $1" is_member_at "$1"
    eventually "and its name" is_answered
    eventually "node2 has no problem of gossip" not prints gossip: waggle_on 2 doctor
    check "nor waits" not prints 'gossip waits' waggle_on 2 status
}
waits_for() { eventually "the doctor says that gossip waits" refuses "gossip waits for $1" waggle_on 2 doctor; }

check "node1 joins" waggle_on 1 join 100.64.0.1
check "node2 joins" waggle_on 2 join --token "$(waggle_on 1 join-token -q)" 100.64.0.1
waggle_on 1 sandbox add probe --listen 127.0.0.1:5300 --network lab.test > /dev/null
waggle_on 2 endpoint add --network lab.test --name cache --ip 192.0.2.11 > /dev/null
is_back_at 100.64.0.2

renumber
restart
waits_for 100.64.0.2
check "after a restart without the VPN, no port is open" is_open_at ''
renumber 100.64.0.2/24
is_back_at 100.64.0.2

renumber 100.64.0.3/24
is_back_at 100.64.0.3
check "only the new lease is open" is_open_at 100.64.0.3

renumber 100.64.0.4/25
waits_for 100.64.0.3
check "another subnet stays closed" is_open_at 100.64.0.3
check "the advice is followed" waggle_on 2 join 100.64.0.1
is_back_at 100.64.0.4

kill_daemon 2
renumber 100.64.0.5/25
start_daemon 2
is_back_at 100.64.0.5

echo '{"seeds":["100.64.0.1:7946"],"address":"100.64.0.5"}' > /run/state2/gossip.join
renumber 100.64.0.6/25
restart
waits_for 100.64.0.5
check "a join of 0.3.0 opens no other address" is_open_at ''

echo 'damaged' > /run/state2/gossip.join
restart
check "a damaged join stops no start" refuses "gossip.join.*run 'waggle join' again" waggle_on 2 doctor
check "it is forgotten" waggle_on 2 leave

restart --gossip-join 100.64.0.1
is_back_at 100.64.0.6
renumber 100.64.0.7/24
is_back_at 100.64.0.7
check "a node on all addresses stays on them" is_open_at 0.0.0.0

restart --gossip-join 100.64.0.1 --gossip-advertise 100.64.0.7
is_back_at 100.64.0.7
lines=$(wc -l < "$work/2/log")
renumber 100.64.0.8/24
eventually "an address that was set stays" prints 'member died' sh -c "tail -n 3 '$work/1/log'"
check "without a new start of gossip" not prints 'another address' tail -n "+$lines" "$work/2/log"
