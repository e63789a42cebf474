# shellcheck shell=bash
# Programs that keep an address or a name get through crashes, a restart, and `down` and a deploy.
# shellcheck disable=SC2016 # Containers and eval expand their variables.
declare way

within() { docker exec "kept-$1" sh -ec "$2"; }
change() { if [ "$way" = compose ]; then docker compose -f "$1.yaml" "$2"; else waggle_on 1 project "$2" -p "$1"; fi; }
has_restarted() { [ "$(within "$1" 'cut -d " " -f 22 /proc/1/stat')" -gt "$2" ]; }
crash() {
    local old
    old=$(within "$1" 'cut -d " " -f 22 /proc/1/stat')
    within "$1" 'kill -9 -1' || [ $? = 137 ]
    eventually "$way: $1 has started again" has_restarted "$1" "$old"
}
# A client goes to each address that any member names.
cluster_routes() {
    within client-1 'for member in r1 r2 r3; do
        addresses=$(redis-cli -h $member cluster slots | grep -E "^[0-9]+(\.[0-9]+){3}$")
        test $(echo $addresses | wc -w) = 3
        for address in $addresses; do timeout 2 redis-cli -c -h $address set key value | grep -q OK; done
    done'
}
sentinels_agree() {
    within client-1 'for member in s1 s2 s3; do
        redis-cli -h $member -p 26379 sentinel ckquorum main | grep "^OK 3 usable"
        redis-cli -h $member -p 26379 sentinel master main | grep -A 1 num-other-sentinels | grep -qx 2
    done'
}
by_name() { [ "$(within client-1 "curl -sm 3 -H 'replica: $1' haproxy/hosts")" = "$(within "app-$1" 'cat /etc/hosts')" ]; }

# With SHOW_ALL, a failed step does not end the scenario.
keeps() { if [ -z "${SHOW_ALL:-}" ]; then eventually "$way: $1" "${@:2}"; else (eventually "$way: $1" "${@:2}") | grep -E '^(ok|FAILED)' || true; fi; }

export WAY=$way
check "$way starts the programs that keep addresses" up kept.yaml
eventually "$way: a Redis Cluster is created" within client-1 'redis-cli --cluster create r1:6379 r2:6379 r3:6379 --cluster-yes'
keeps "it routes" cluster_routes
keeps "three sentinels know each other" sentinels_agree
for n in 1 2 3; do keeps "HAProxy reaches replica $n by its name" by_name "$n"; done
keeps "Postfix trusts the project's network" \
    within client-1 'echo text | curl -sm 5 smtp://relay/client.test --mail-from a@client.test --mail-rcpt b@example.org -T -'
keeps "the collector has the lines of all replicas" prints '^3$' within syslog-1 "grep -o '$way from .*' /tmp/lines | sort -u | wc -l"
for n in 1 2 3; do
    crash "r$n-1"
    crash "s$n-1"
    crash "app-$n"
done
keeps "the cluster routes after three crashes" cluster_routes
keeps "the sentinels have their majority" sentinels_agree
for n in 1 2 3; do keeps "HAProxy still reaches replica $n" by_name "$n"; done
# Compose restarts all at once, and the members of a cluster then swap their addresses.
for service in r1 r2 r3 s1 s2 s3; do [ "$way" = waggle ] || check "Compose restarts $service" docker compose -f kept.yaml restart "$service"; done
[ "$way" = compose ] || check "the project is restarted" change kept restart
keeps "the cluster routes after a restart" cluster_routes
keeps "and the sentinels agree" sentinels_agree

driver=(-d overlay --attachable)
[ "$way" = waggle ] || driver=()
check "the proxies' network is created" docker network create "${driver[@]}" "$way-outer"
check "$way starts a site" up back.yaml
check "and the proxies" up front.yaml
keeps "nginx serves it" get http://192.0.2.1:8083/passwd
check "the site is removed" change back down
# New tasks would go to the other node.
[ "$way" = compose ] || check "node1 gets more tasks" docker service create -d --no-resolve-image --name load --replicas 12 \
    --constraint node.hostname==node1 --stop-signal KILL box:1 sleep 9999
check "and deployed again" up back.yaml
keeps "nginx serves it without a reload" get http://192.0.2.1:8083/passwd
keeps "Traefik finds it through the socket's proxy" get -H 'Host: blog-back' http://192.0.2.1:8084/passwd
if [ "$way" = waggle ]; then
    check "the extra tasks are removed" docker service rm load
else
    for file in kept front back; do check "Compose removes $file" docker compose -f "$file.yaml" down --volumes; done
fi
