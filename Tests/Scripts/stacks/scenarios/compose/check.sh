# shellcheck shell=bash
# A Compose project on its own network and on the swarm's; a second `up` changes nothing.

load "1 2" busybox
check "a network is created" docker network create -d overlay --attachable shop
check "a service runs on each node" docker service create --no-resolve-image --name api --hostname api --mode global \
    --network shop --update-monitor 0s busybox httpd -f -h /etc
for n in 1 2; do
    check "node$n starts the project" on "$n" compose -p project up -d
    for name in db api; do
        eventually "web reaches $name" prints "$name" on "$n" compose -p project exec -T web wget -q -O - "http://$name/hostname"
    done
    check "db reaches web" prints web on "$n" compose -p project exec -T db wget -q -O - http://web/hostname
    eventually "the published port answers" prints web get "http://192.0.2.$n:8080/hostname"
    before=$(on "$n" ps -q | sort)
    check "node$n starts it again" on "$n" compose -p project up -d
    check "no container was recreated" test "$(on "$n" ps -q | sort)" = "$before"
    check "node$n removes it" on "$n" compose -p project down
done
