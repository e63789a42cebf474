# shellcheck shell=bash
# nginx exits if its upstream has no address when it starts. Here the upstream has no task yet.

load 1 nginx
load 2 busybox
check "the upstream's node takes no tasks" docker node update --availability pause node2
deploy site
eventually "nginx runs, and its upstream refuses" prints 502 curl --noproxy '*' -s -m 3 http://192.0.2.1:8080/hostname
check "the upstream's node takes tasks" docker node update --availability active node2
eventually "nginx reaches its upstream" prints upstream get http://192.0.2.1:8080/hostname
