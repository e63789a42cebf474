# shellcheck shell=bash
# A restart of a worker loses no connection while gossip's streams are lost and its datagrams pass.
# shellcheck disable=SC2016 # The container expands the variables of its command.
declare -a daemons

networks=()
for n in $(seq "${NETWORKS:-6}"); do
    docker network create -d overlay "net$n" > /dev/null
    networks+=(--network "net$n")
done
create() { docker service create -d --no-resolve-image --stop-signal KILL --name "$1" --constraint "node.hostname==node$2" "${networks[@]}" box:1 "${@:3}"; }
for n in 1 2; do check "a server is on node$n" create "web$n" "$n" busybox httpd -f -h /etc; done
for n in 1 2; do
    eventually "web$n reaches the other" docker exec "web$n.1" busybox wget -qO- "web$((3 - n))/hostname"
    addresses=$(docker service inspect -f '{{range .Endpoint.VirtualIPs}}{{.Addr}} {{end}}' "web$((3 - n))" | sed 's,/24,,g')
    check "it asks each virtual IP again and again" docker exec -d -e "ALL=$addresses" "web$n.1" sh -c 'while :; do for address in $ALL; do
        busybox timeout 3 busybox wget -qO /dev/null $address/hostname && echo good || echo $address $(busybox date +%T); sleep 0.1; done; done >> /log 2>&1'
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
        check "no connection of web$n has failed after $round" docker exec "web$n.1" sh -c 'busybox grep -c good /log && ! busybox grep -v good /log'
    done
done
