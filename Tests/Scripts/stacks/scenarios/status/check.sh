# shellcheck shell=bash
# The deploy, the start order, Compose and the doctor agree on how a service is doing, and each fix works.
# shellcheck disable=SC2016 # The tasks expand their variables.
declare root work

timeout 20m python3 "$root/fixtures/demo/upstream.py" "$work/upstream" 192.0.2.254 53 &
upstream=$!
containerd=
trap 'kill "$upstream"; [ -z "$containerd" ] || kill -CONT "$containerd"; stop_nodes' EXIT
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
check "node2 joins" on 2 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377

up() { waggle_on 1 deploy -f "$1.yaml" "${@:2}" 2>&1; }
status() { waggle_on "${NODE:-1}" status | tee -a "$work/all"; }
names() { eventually "$1" prints "$2" status; }
follow() { check "its fix is run" sh -c "$(grep -oE "'$1[^']*'" "$work/output" | head -n 1 | tr -d "'")"; }
# fails_soon WHAT PATTERN COMMAND...
fails_soon() {
    local start=$SECONDS
    check "$1" refuses "${@:2}"
    [ $((SECONDS - start)) -lt 40 ] || give_up "$1, without waiting for a minute"
}
web_runs() { check "web runs version $1" prints "^$1$" docker exec shop-web-1 sh -c 'echo "$VERSION"'; }
starts_in_order() { [ "$(docker service logs --raw "chain_$1" | grep -c 'in order')" = "$2" ]; }

check "a chain of three is deployed" up chain
check "a deploy names an address that its node lacks, and succeeds" \
    prints 'mistakes_absent publishes 8080 on 192.0.2.77, which its node does not have' up mistakes --profile tools

check "a shop is deployed" up shop
check "its database is paused" docker pause "$(docker ps -qf name=shop_db)"
eventually "Compose says so" prints 'db.*[Pp]aused' docker compose -f shop.yaml ps
VERSION=2 fails_soon "the deploy fails" 'db.*paused' up shop
cp "$work/output" "$work/advice"
check "explain says why" prints 'paused' eval 'waggle_on 1 explain db --from "$(docker ps -qf name=shop_web -f status=running)" || true'
web_runs 1
cp "$work/advice" "$work/output"
follow 'docker unpause'
VERSION=2 eventually "then it succeeds" up shop
web_runs 2
check "the database falls ill" docker exec shop-db-1 sh -c ': > /ill'
eventually "Compose says so" prints 'db.*unhealthy' docker compose -f shop.yaml ps
VERSION=3 fails_soon "the deploy fails" 'db.*unhealthy' up shop
check "explain says why" prints 'shop_db.1 fails its health check' eval 'waggle_on 1 explain db --from "$(docker ps -qf name=shop_web -f status=running)" || true'
web_runs 2
check "the database recovers" docker exec shop-db-1 busybox rm /ill
eventually "the new version follows" prints '^3$' docker exec shop-web-1 sh -c 'echo "$VERSION"'
PLACE=nowhere fails_soon "a constraint that no node fits fails a deploy" 'constraint' up shop
check "the shop is removed" waggle_on 1 project down -p shop

kill_daemon 2
printf '%s\n' stop start >> "$work/2/orders"
eventually "node2 has rebooted" prints '^2$' grep -c '^done' "$work/2/ready"
start_daemon 2
eventually "web has started after api" starts_in_order web 2
check "and api after db" starts_in_order api 2
eventually "all of them run" prints '^3$' eval 'docker service ls -f name=chain | grep -c 1/1'

tasks=$(docker stack ps -qf desired-state=running chain)
containerd=$(cat "$work"/2/engine/exec/containerd/*.pid)
kill -STOP "$containerd"
names "a port on an absent address" 'mistakes_absent publishes 8080 on 192.0.2.77'
names "the host's name in Docker Desktop" 'mistakes_desktop asks for host.docker.internal.*extra_hosts'
names "another project's service" 'mistakes_stranger asks for api, which is on the network chain_default'
names "a server that has left the foreground" 'mistakes_forked: .*exited with 0, so nothing answers'
names "an exposed port on loopback" 'mistakes_hidden exposes 80, but listens only on 127.0.0.1:80'
names "a listener for IPv6 only" 'mistakes_six publishes 80, .*for IPv6 only'
NODE=2 names "a containerd that hangs" 'engine has not answered for 45 s'
eventually "the manager knows" prints 'cannot run tasks' docker node inspect node2
check "new tasks avoid that node" docker service create --no-resolve-image --stop-signal KILL --name fine-new --replicas 2 box:1 sleep 9999
kill -CONT "$containerd"
containerd=
check "its tasks have stayed" test "$tasks" = "$(docker stack ps -qf desired-state=running chain)"

ADDRESS=192.0.2.1 HOST=host.docker.internal ASKED=hidden FOREGROUND=-f LISTEN=0.0.0.0 check "the fixes are deployed" up mistakes
check "the ports answer" get --fail-early 'http://192.0.2.1:[8080-8082]/hostname'
check "also the exposed one" docker exec mistakes-stranger-1 busybox wget -qO- http://hidden/hostname
eventually "all problems have ended" waggle_on 1 doctor
check "no harmless state was listed" not grep -E 'fine-|: chain_' "$work/all"
