# shellcheck shell=bash
# A restart of a worker loses no connection while gossip's streams are lost and its datagrams pass.
declare work
declare -a daemons engines

networks=()
for n in $(seq "${NETWORKS:-6}"); do
    docker network create -d overlay "net$n" > /dev/null
    networks+=(--network "net$n")
done
create() { docker service create -d --no-resolve-image --stop-signal KILL --name "$1" --constraint "node.hostname==node$2" "${networks[@]}" box:1 "${@:3}"; }
for n in 1 2; do check "a server is on node$n" create "web$n" "$n" busybox httpd -f -h /etc; done
# probe NODE [ADDRESS...]
probe() {
    nsenter --net --target "$(on "$1" inspect -f '{{.State.Pid}}' "$(on "$1" ps -qf "name=web$1")")" ./probe.py "${@:2}" &>> "$work/probe$1" &
    engines+=($!)
}
for n in 1 2; do
    eventually "web$n reaches the other" docker exec "web$n.1" busybox wget -qO- "web$((3 - n))/hostname"
    probe "$n"
    eventually "it listens" prints ':81 ' docker exec "web$n.1" busybox netstat -ltn
done
for n in 1 2; do
    read -ra addresses <<< "$(docker service inspect -f '{{range .Endpoint.VirtualIPs}}{{.Addr}} {{end}}' "web$((3 - n))")"
    probe "$n" "${addresses[@]%/*}"
    eventually "web$n asks each virtual IP again and again" grep asking "$work/probe$n"
done

# SIGNAL:STREAMS: so many of the worker's streams pass.
for round in ${ROUNDS:-TERM:2 KILL:2 TERM:0 KILL:1}; do
    kill "-${round%:*}" "${daemons[2]}"
    wait "${daemons[2]}" 2> /dev/null || true
    at 1 nft "table ip block { chain in { type filter hook input priority 0
        tcp dport 7946 tcp flags == syn numgen inc mod 1000000 >= ${round#*:} drop; }; }"
    start_daemon 2
    sleep "${BLOCK:-12}"
    at 1 nft delete table ip block
    eventually "the worker has the server's name again" docker exec web2.1 nslookup -type=a tasks.web1
    sleep 4
    for n in 1 2; do
        check "no connection of web$n has failed after $round" diff <(echo asking) "$work/probe$n"
    done
done
