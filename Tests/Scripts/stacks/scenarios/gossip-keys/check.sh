# shellcheck shell=bash
# Without a cluster's key nobody joins, reads or plants a name, and clusters that were made by default never merge.
declare work
# shellcheck source=../private/capture.sh
source ../private/capture.sh
restart() { kill_daemon "$1" && start_daemon "$@"; }
ask() { at "$1" dig -p 5300 @127.0.0.1 +tries=1 "${@:2}"; }
answers() { prints "^$3$" xargs < <(ask "$1" +short "$2" | sort); }
token() { waggle_on "$1" join-token -q; }
add() { waggle_on "$1" endpoint add --network lab.test --name "$2" --ip "$3" > /dev/null; }
for n in 1 2 3; do
    waggle_on "$n" sandbox add probe --listen 127.0.0.1:5300 --network lab.test > /dev/null
    add "$n" db "10.0.0.$n"
done

WAGGLE_GOSSIP_INSECURE=true WAGGLE_METRICS_LISTEN='' timeout 1m nsenter --net=/run/netns/node1 "${waggle:?}" daemon --name local \
    --state-dir "$work/local" --socket "$work/local.sock" --engine "$work/none" --gossip-bind 127.0.0.1:0 &> /dev/null &
stranger=$!
eventually "another daemon runs on node1" "$waggle" status --socket "$work/local.sock"
check "it cannot join on loopback" refuses 'most likely has another key' "$waggle" join --socket "$work/local.sock" 127.0.0.1
kill "$stranger"

start_capture
check "the first node prints the next one's command" prints '^    waggle join --token WGLTKN-1-[0-9a-f]{64} 192.0.2.1$' waggle_on 1 join 192.0.2.1
printed=$(grep -o 'join --token .*' "$work/output")
check "join-token prints it again" prints "$printed" waggle_on 1 join-token
check "a repeated join keeps the key" prints "$printed" waggle_on 1 join 192.0.2.1
check "its file is private" prints '^600$' stat -c %a /run/state1/gossip.keys
check "a node without the token is refused" refuses "waggle join-token" waggle_on 2 join 192.0.2.1
check "so is one without keys" refuses 'most likely has another key' waggle_on 2 join --insecure 192.0.2.1
check "and half a token" refuses 'incomplete' waggle_on 2 join --token "$(token 1 | cut -c-30)" 192.0.2.1
check "a wrong key is named" refuses 'most likely has another key' waggle_on 2 join --token "WGLTKN-1-$(printf '0%.0s' {1..64})" 192.0.2.1
check "on both sides" prints '192.0.2.2 most likely has another key' waggle_on 1 status
check "the token is read from standard input" waggle_on 2 join --token - 192.0.2.1 < <(token 1)
add 2 payroll 10.0.0.20
eventually "names arrive" answers 1 payroll 10.0.0.20
check "and the problem has ended" not prints 'another key' waggle_on 1 status
end_capture
check "the link had no name" not is_captured payroll
check "no log has the key" not grep "$(token 1 | cut -c10-)" "$work"/?/log

check "node3 begins another cluster" waggle_on 3 join 192.0.2.3
check "a member takes no other token" refuses 'member of another cluster' waggle_on 3 join --token "$(token 1)" 192.0.2.1
check "the node that the others have joined leaves" waggle_on 1 leave
check "its key is gone" test ! -e /run/state1/gossip.keys
check "it joins the other cluster" waggle_on 1 join --token "$(token 3)" 192.0.2.3
restart 2
eventually "node2 has asked it" prints '192.0.2.1 most likely has another key' waggle_on 2 status
check "and keeps its own db" answers 2 db 10.0.0.2
eventually "as the other cluster does" answers 3 db '10.0.0.1 10.0.0.3'

check "the advice is followed" waggle_on 2 leave
check "with the other token" waggle_on 2 join --token "$(token 3)" 192.0.2.3
eventually "all three are members" answers 1 db '10.0.0.1 10.0.0.2 10.0.0.3'
add 2 cache 10.0.0.21
eventually "with a name of node2" answers 3 cache 10.0.0.21
kill_daemon 2
for n in 1 3; do eventually "node$n has lost node2" prints '^node2 .* dead' waggle_on "$n" members; done
check "node1 forgets it" waggle_on 1 forget node2
eventually "so does node3" not prints 'node2' sh -c "WAGGLE_SOCKET=$work/3/waggle.sock $waggle members; WAGGLE_SOCKET=$work/3/waggle.sock $waggle status"

# What 0.4.0 has stored after a join without keys.
for n in 1 2 3; do
    kill_daemon "$n"
    rm "/run/state$n/gossip.keys"
    echo "{\"seeds\":[\"192.0.2.1:7946\"],\"address\":\"192.0.2.$n\",\"subnet\":\"192.0.2.0/24\"}" > "/run/state$n/gossip.join"
    start_daemon "$n"
done
check "a node that has joined without keys answers its own names" answers 2 db 10.0.0.2
check "denies no other" prints SERVFAIL ask 1 cache
check "and lists both ways out" prints "has no key.*waggle keys add.*--insecure" waggle_on 1 status
check "a repeated join adds no key" refuses "adds none" waggle_on 1 join 192.0.2.1
start_capture
for n in 1 2; do check "node$n takes the second way" prints 'anyone who reaches it' sh -c "WAGGLE_SOCKET=$work/$n/waggle.sock $waggle join --insecure 192.0.2.1 2>&1"; done
eventually "names arrive" answers 1 cache 10.0.0.21
add 2 ledger 10.0.0.22
eventually "also a new one" answers 1 ledger 10.0.0.22
end_capture
check "in clear text" is_captured ledger
head -c 32 /dev/urandom | base64 > "$work/key"
for n in 1 2 3; do check "node$n takes the first way" waggle_on "$n" keys add "$work/key"; done
eventually "all names are back" answers 3 db '10.0.0.1 10.0.0.2 10.0.0.3'
check "and an unknown one is denied" prints NXDOMAIN ask 3 nothing.lab.test
check "leave keeps a key that was added by hand" waggle_on 3 leave
check "in its file" test -e /run/state3/gossip.keys
