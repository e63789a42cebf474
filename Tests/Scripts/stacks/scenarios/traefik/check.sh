# shellcheck shell=bash
# Traefik reads the labels of services at the mounted socket, also after Waggle was killed.

load 1 traefik
load 2 busybox
deploy edge
eventually "it routes to the service" prints first get -H 'Host: shop.test' http://192.0.2.2/hostname
proxy=$(docker ps -q -f name=edge_traefik)
kill_daemon 1
start_daemon 1
VERSION=second eventually "the stack is updated" docker stack deploy --resolve-image never --detach=true -c stack.yml edge
eventually "it routes to the new task" prints second get -H 'Host: shop.test' http://192.0.2.1/hostname
check "Traefik was not restarted" prints "$proxy" docker ps -q -f name=edge_traefik
