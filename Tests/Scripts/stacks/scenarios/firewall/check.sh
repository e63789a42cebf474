# shellcheck shell=bash
# The same firewall rules close the same ports in Waggle's swarm, on node1, and in Docker's, on node2.
# SEEDS chooses the generated rules.
declare work

kill_daemon 2
ip address add 192.0.2.200/24 dev lan
hosts=("$DOCKER_HOST" "unix://$work/2/engine/engine.sock")
serve=(box:1 busybox httpd -f -h /bin -p)
for n in 1 2; do
    # Docker's mesh needs IPVS; to iptables it looks like a port in host mode that keeps its number.
    mesh=$([ "$n" = 1 ] && echo ingress || echo host)
    client=(docker -H "${hosts[n - 1]}")
    create=("${client[@]}" service create -d --no-resolve-image --stop-signal KILL --restart-delay 0s --network shop)
    [ -z "${INTERFACES:-}" ] || create+=(--label "waggle.interfaces=$INTERFACES")
    check "node$n has a swarm" "${client[@]}" swarm init --advertise-addr "192.0.2.$n"
    check "and a network" "${client[@]}" network create -d overlay --attachable shop
    check "a port in host mode" "${create[@]}" --name host -p mode=host,published=3000,target=80 "${serve[@]}" 80
    check "one of the mesh" "${create[@]}" --name mesh -p "mode=$mesh,published=3002,target=3002" "${serve[@]}" 3002
    check "one of a standalone container" "${client[@]}" run -d --stop-signal KILL --network shop -p 3001:81 "${serve[@]}" 81
    for port in 3000 3001 3002; do eventually "port $port answers" get -I "192.0.2.$n:$port/busybox"; done
done

# shellcheck disable=SC2086 # They are several words.
check "generated rules close the same ports" ./compare.py ${SEEDS:-1 2 3 4 5 6 7 8 9 10 11 12}
cat "$work/output"

# The rules of ufw-docker, as a reload writes them.
reload() {
    at 1 iptables-restore --noflush << 'END'
*filter
:DOCKER-USER - [0:0]
:ufw-user-forward - [0:0]
-A DOCKER-USER -j ufw-user-forward
-A DOCKER-USER -s 172.16.0.0/12 -j RETURN
-A DOCKER-USER -d 172.16.0.0/12 -p tcp --syn -j DROP
-A DOCKER-USER -j RETURN
-A ufw-user-forward -s 192.0.2.200 -j ACCEPT
COMMIT
END
}
has_rules() { at 1 iptables -S FORWARD | grep -q -- '-o waggle_gwbridge -j ACCEPT'; }
is_open() { get --interface 192.0.2.200 -I 192.0.2.1:3002/busybox; }
is_done() { [ "$(grep -c '^done' "$work/1/ready")" -ge "$1" ]; }
reload
./compare.py --knock "$work/enough" > "$work/knocks" &
knocks=$!
for round in 1 2 3; do
    reload
    check "the engine creates a network" docker network create "local$round"
done
printf '%s\n' stop start >> "$work/1/orders"
eventually "dockerd has restarted" is_done 2
eventually "the port answers whom it should" is_open
at 1 iptables -D FORWARD -j DOCKER-USER
kill_daemon 1
start_daemon 1
eventually "after Waggle's restart too" is_open
if [ "${IPTABLES:-}" != legacy ]; then
    at 1 iptables -P FORWARD DROP
    at 1 iptables -F FORWARD
    eventually "the rules return after a flush" has_rules
    eventually "and the port answers" is_open
fi
touch "$work/enough"
check "no other packet has passed meanwhile" wait "$knocks"
cat "$work/knocks"

at 1 iptables -I DOCKER-USER -o docker_gwbridge -j DROP
[ "${IPTABLES:-}" = legacy ] ||
    eventually "a rule for Docker's bridge is a problem" prints 'only matches Docker' sh -c 'docker info 2>&1'
