# shellcheck shell=bash
# A published port follows ufw's user rules within seconds, in the mesh and in host mode, for IPv4 and IPv6.
declare work
# shellcheck source=../firewall-guide/tree.sh
source ../firewall-guide/tree.sh
ufw() { check "ufw $*" "${shell[@]}" "ufw $*"; }
ip address add 192.0.2.200/24 dev lan
ip address add 2001:db8::fe/64 dev lan nodad
at 1 ip address add 2001:db8::1/64 dev eth0 nodad
create=(docker service create -d --no-resolve-image --stop-signal KILL)
check "a swarm" docker swarm init --advertise-addr 192.0.2.1
check "with two nodes" on 2 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377
check "a port of the mesh" "${create[@]}" --name mesh -p 8080:80 box:1 busybox httpd -f -h /bin
check "one in host mode" "${create[@]}" --name host --constraint node.role==manager -p mode=host,published=3000,target=80 box:1 busybox httpd -f -h /bin

# Whether node1 answers at these ports and at no other: has_open HOST SOURCE PORT...
has_open() {
    local port found
    found=$(for port in 3000 8080; do get -m 1 -I --interface "$2" "$1:$port/busybox" &> /dev/null && echo "$port" & done | sort -n | xargs)
    echo "$1 answers $2 at $found"
    [ "$found" = "${*:3}" ]
}
v4=(192.0.2.1 192.0.2.254) friend=(192.0.2.1 192.0.2.200) v6=('[2001:db8::1]' 2001:db8::fe)
soon() {
    local start=$SECONDS
    eventually "$1" has_open "${@:2}"
    check "within seconds" test $((SECONDS - start)) -le 10
}

eventually "both ports answer" has_open "${v4[@]}" 3000 8080
for rule in 2377/tcp 7946 4788:4789/udp; do ufw allow "$rule"; done
ufw --force enable
ufw deny 9
eventually "the node follows ufw" at 1 nft list table ip waggle_ufw
check "whose default policy closes nothing" has_open "${v4[@]}" 3000 8080
ufw default allow incoming
eventually "IPv6 answers" has_open "${v6[@]}" 3000 8080
ufw deny 80
ufw deny 8080
soon "the published port counts, not the container's" "${v4[@]}" 3000
check "also for IPv6" has_open "${v6[@]}" 3000
check "the other node answers" get -I 192.0.2.2:8080/busybox
check "so does this one to itself" at 1 curl --noproxy '*' -fsSI -m 3 192.0.2.1:8080/busybox
check "and to its containers" docker exec host.1 busybox timeout 3 busybox wget -qO /dev/null 192.0.2.1:8080/busybox
eventually "the doctor has a note" prints 'port 8080/tcp is closed.*allow it in ufw' sh -c "WAGGLE_SOCKET=$work/1/waggle.sock ${waggle:?} doctor || true"
check "and no fault" finds_none 1 8080
ufw insert 1 allow from 192.0.2.200 to any port 8080 proto tcp
soon "an earlier rule lets one source in" "${friend[@]}" 3000 8080
check "and no other" has_open "${v4[@]}" 3000
ufw deny in on eth9 to any port 3000
ufw reject from 192.0.2.200 to 192.0.2.1 port 2990:3010 proto tcp
soon "a range closes the port in host mode" "${friend[@]}" 8080
check "a rule for another interface does not" has_open "${v4[@]}" 3000
kill_daemon 1
check "the rules hold without the daemon" has_open "${friend[@]}" 8080
start_daemon 1
ufw limit 3000/tcp
eventually "a limit closes it to a busy client" not get -I "192.0.2.1:3000/busybox?[1-12]" --fail-early -H 'Connection: close'
check "no rule was taken for lost" not grep 'restored the firewall' "$work/1/log"
ufw disable
soon "without ufw both answer" "${v4[@]}" 3000 8080
