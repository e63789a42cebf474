# shellcheck shell=bash disable=SC2016
# Both nodes, behind ufw, lose power while a user writes; nothing acknowledged is lost, and the swarm returns unaided.
declare work

boot 1 2
install_package 1 2
for n in 1 2; do
    check "node$n has ufw with the manual's rules" on "$n" '
        ufw allow 22/tcp && ufw allow 2377/tcp && ufw allow 7946 && ufw allow 4788:4789/udp && ufw --force enable'
done
make_swarm 1 2
check "a service with a secret runs on node2" on 1 '
    echo hidden | docker secret create word -
    docker service create -d --name vault --secret word --constraint node.hostname==node2 -p 8081:80 --stop-signal KILL \
        nginx /bin/busybox httpd -f -h /run/secrets'
has_secret() { [ "$(client curl --noproxy '*' -fs -m 5 http://192.0.2.1:8081/word)" = hidden ]; }
eventually "it answers through node1" has_secret
for n in 1 2; do on "$n" sync; done

on 1 'for n in $(seq 500); do echo "$n" | docker config create "c$n" - > /dev/null; echo "c$n"; done' > "$work/acknowledged" &
writer=$!
eventually "ten writes are acknowledged" grep -x c10 "$work/acknowledged"
cut_power 1 2
boot 1 2
wait "$writer" || true

eventually "the service answers with its secret" has_secret
for n in 1 2; do eventually "node$n answers" answers "192.0.2.$n:8080"; done
on 1 'docker config ls --format {{.Name}}' > "$work/stored"
check "all $(wc -l < "$work/acknowledged") acknowledged writes are there" not grep -vxFf "$work/stored" "$work/acknowledged"
