# shellcheck shell=bash
# `waggle.balance=local` keeps connections on their node, and a Compose project finds its own database.
# shellcheck disable=SC2016 # The containers expand the variables of their commands.

check "a network is created" docker network create -d overlay --attachable shop
create() { docker service create -q --no-resolve-image --update-monitor 0s --stop-signal KILL --network shop --mode global "$@"; }
check "a server is on each node" create -d --name web --hostname '{{.Node.Hostname}}' -p 8080:80 box:1 busybox httpd -f -h /etc
check "so is a client" create -d --name client box:1 sleep 9999
by_name() { docker exec "client.node$1" sh -c 'for _ in $(busybox seq 30); do busybox wget -qO- web/hostname; done 2>&1' | sort -u | xargs; }
by_mesh() { get "192.0.2.$1:8080/hostname?[1-30]" | sort -u | xargs; }
eventually "without the label, both tasks answer" prints '^node1 node2$' by_name 1
check "a wrong value is refused" refuses 'not local or all' docker service update -d --label-add waggle.balance=near web
check "the label is added" docker service update -d --label-add waggle.balance=local web
for n in 1 2; do
    eventually "node$n keeps the connections of its containers" prints "^node$n$" by_name "$n"
    check "and those of the mesh" prints "^node$n$" by_mesh "$n"
done
check "explain says why" prints 'node2.*waggle.balance=local' waggle_on 1 explain web --from client.node1
check "node1 loses its task" docker service update -d --constraint-add node.hostname==node2 web
eventually "its connections go to the other one" prints '^node2$' by_name 1
check "also those of the mesh" prints '^node2$' by_mesh 1

# project NAME NETWORK WORD...: its database is on that network, and its app on both.
project() {
    docker compose -p "$1" -f - "${@:3}" << END
services:
  db: {image: "box:1", hostname: $1, command: busybox httpd -f -h /etc, stop_signal: SIGKILL, networks: [$2]}
  app: {image: "box:1", command: sleep 9999, stop_signal: SIGKILL, networks: [default, shop]}
networks: {shop: {external: true}}
END
}
databases() { docker exec "$1-app-1" sh -c 'for _ in $(busybox seq 10); do busybox wget -qO- db/hostname; done; true' | sort -u | xargs; }
for name in wiki forum; do check "$name has a db on the swarm's network" project "$name" shop up -d; done
check "blog has one on its own network" project blog default up -d
for name in wiki forum blog; do check "$name finds its own" prints "^$name$" databases "$name"; done
check "two of them stop" docker stop blog-db-1 wiki-db-1
for name in wiki blog; do check "$name gets no other" not prints forum databases "$name"; done
check "a task finds the one that is left" prints forum docker exec client.node2 busybox wget -qO- db/hostname
