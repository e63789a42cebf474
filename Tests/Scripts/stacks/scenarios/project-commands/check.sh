# shellcheck shell=bash
# Compose 2 and the current one read a deployed project, and `waggle project` and `waggle deploy` change it.
# shellcheck disable=SC2016 # Containers and eval expand their variables.
declare root work
export KEY=sesame

told() { "$@" 2>&1 < /dev/null | tee "$work/said"; }
said() { check "it says '$1'" prints "$1" cat "$work/said"; }
up() { told waggle_on 1 deploy "$@"; }
project() { told waggle_on 1 project "$@"; }
compose() { DOCKER_HOST=unix://$work/${NODE:-1}/waggle.sock "$root/.build-tools/${release:-conda}/bin/docker-compose" "$@" < /dev/null; }
states() { compose ps -a --format '{{.Name}}={{.State}}' | xargs; }
containers() { for n in 1 2; do on "$n" ps -q -f "name=shop_${1:-}"; done; }
everything() { for n in 1 2; do on "$n" ps -a --format '{{.ID}} {{.State}}' && on "$n" volume ls -q && on "$n" network ls -q; done | sort; }
runs() { docker run --rm -v shop_files:/files box:1 busybox grep -c run /files/runs; }

check "an external volume has data" docker run --rm -v outside:/v box:1 sh -c 'echo kept > /v/file'
check "the project is deployed" up
check "its container_name takes a row" docker exec database sh -c 'echo row > /data/rows'
check "and has a log" prints started docker logs database
check "a real container takes that name" docker run -d --name database --stop-signal KILL box:1 sleep 999
check "and wins" not docker exec database cat /data/rows
check "it is removed" docker rm -f database
check "docker ps has only this node's task" prints '^shop_web\.1\.[a-z0-9]+$' sh -c "docker ps --format '{{.Names}}' | xargs"

for release in compose2 conda; do
    check "$release: ps" prints '^database=running shop-migrate-1=exited shop-web-1=running$' states
    check "with health and ports" prints 'Up .*\(healthy\).*0.0.0.0:8080->80/tcp' eval 'compose ps | tr -d "\n"'
    check "ls" prints "^shop .*running\(2\) +$PWD/compose.yaml" compose ls
    check "logs" prints '^database +\| started' compose -p shop logs
    check "exec" prints '^row$' compose exec db cat /data/rows
    check "cp into it" compose cp compose.yaml "db:/data/$release"
    check "and out of it" compose cp "db:/data/$release" "$work/$release"
    check "gives the same file" cmp compose.yaml "$work/$release"
    check "top" prints 'sleep 9999' compose top db
    check "port" prints '^0.0.0.0:8080$' compose port web 80
    check "images" prints '^database +box +1 ' compose images
    check "volumes" prints shop_data compose volumes
    check "stats" prints '[1-9].*iB /' compose stats --no-stream db
    before=$(everything)
    check "run has names, data and secrets" prints '^db run sesame$' \
        told compose run --rm --no-deps web sh -c 'echo "$(wget -qO- db/hostname) $(cat /files/runs) $(cat /run/secrets/key)"'
    check "and no warning" not grep -i warn "$work/said"
    check "it has the command's exit code" eval 'compose run --rm --no-deps tool sh -c "exit 7"; test $? = 7'
    check "it is no second writer" refuses 'second writer' compose run --rm --no-deps web
    check "and gets no empty volume" refuses 'has its data on node2' compose run --rm --no-deps db sleep 0
    while IFS=: read -r words advice; do
        read -ra command <<< "$words"
        check "$words names $advice" refuses "$advice" compose "${command[@]}"
    done << 'END'
stop db:waggle project stop -p shop db
start migrate:waggle project start -p shop migrate
restart web:waggle project restart -p shop web
kill:waggle project stop
pause:waggle project stop
down -v:waggle project down
rm -f:waggle project down
up -d:waggle deploy
up -d tool:waggle deploy
scale web=2:waggle deploy
run --rm web sleep 0:add --no-deps
END
    for verb in ps stop 'up -d tool' 'up -d db'; do NODE=2 check "a worker refuses $verb" refuses 'on a manager' eval "compose $verb"; done
    check "none has changed anything" diff <(echo "$before") <(everything)
done
check "other containers stay outside" refuses 'not manually attachable' docker run --rm --network backend box:1 sleep 0
check "another project is Compose's" eval 'compose -p other up -d tool && compose -p other down tool'
check "a one-off container is left" compose run --name left --no-deps web sleep 0

followers=()
for release in compose2 conda; do
    for verb in 'logs -f --tail 0' events; do
        read -ra command <<< "$verb"
        "$root/.build-tools/$release/bin/docker-compose" "${command[@]}" &> "$work/$release.${command[0]}" &
        followers+=($!)
    done
done
db=$(containers db)
export VERSION=2
check "one service is deployed" up --no-deps --build web
check "without its dependencies" test "$(containers db) $(runs)" = "$db 1"
web=$(containers web)
check "a full deploy follows" up
check "and changes only the others" test "$(containers web) $(runs)" = "$web 2" -a "$(containers db)" != "$db"
for release in compose2 conda; do
    check "$release has followed the new tasks' logs, once each" prints '^2$' grep -c 'started in order' "$work/$release.logs"
    check "and their events" grep 'container die .*name=database' "$work/$release.events"
done
kill "${followers[@]}"
db=$(containers db)
check "a profile's service is named" up --remove-orphans --force-recreate --scale tool=2 tool web
check "only the named ones have new tasks" test "$(containers db) $(containers tool | wc -l)" = "$db 2" -a "$(containers web)" != "$web"
check "an unknown service is refused" refuses 'no service nosuch; it has db, migrate' up nosuch

specs() { docker service inspect -f '{{json .Spec}} {{json .PreviousSpec}}' shop_db shop_web; }
before=$(specs)
check "another folder does not mean this project" refuses "add '-p shop'" project stop --project-directory "$work" -f compose.yaml
check "the project stops" project stop
check "on every node" not prints . containers
check "in order, and keeps its logs" prints 'stopped in order' compose logs web
check "an update says why nothing starts" refuses 'waggle project start -p shop tool' docker service scale shop_tool=1
kill_daemon 1
start_daemon 1
eventually "it stays stopped" prints '^database=exited left=exited shop-migrate-1=exited .*shop-web-1=exited$' states
check "one service starts" project start -p shop web
check "after the database" prints 'started in order' compose logs web
check "with the same specs, and without a migration" test "$(specs) $(runs)" = "$before 3"
check "a job that is named runs again" eval 'project restart migrate db && test "$(runs)" = 4'
check "the database stops" project stop db
check "a deploy without it does not wait" up --no-deps migrate
check "the next full one starts it" up
check "with its row" prints '^row$' docker exec database cat /data/rows

kill_daemon 2
eventually "a lost node's task is not called running" prints database=restarting states
check "the other logs are shown" prints 'web-1 .*started' compose logs
check "no volume is deleted without that node" refuses 'node2 has a copy of shop_data' project down --volumes --yes
check "the site still answers" get http://192.0.2.1:8080/hostname
check "a stop names it" refuses 'db may still run on node2' project stop
start_daemon 2
eventually "and is complete after its return" project stop
check "down needs a yes" refuses 'not confirmed' project down --volumes
said '^  shop_data on node2$'
said 'outside on node1 stays, since it is external'
said 'shop_files on node1 stays, since the container left'
check "the one-off container is removed" docker rm left
check "the project is removed" project down
check "with its networks and secrets" not prints 'shop|backend' eval 'docker network ls; docker secret ls; docker service ls'
check "Compose has it back" eval 'compose up -d tool && compose down tool'
check "but not an empty database" refuses 'has its data on node2' compose up -d db
check "it cleans up" eval 'compose down && docker volume rm shop_data'
check "the volumes' owner has outlasted the services" eval 'echo y | waggle_on 1 project down -p shop --volumes'
check "none is left" not prints shop_ everything
check "that can be repeated" project down --volumes
check "the next deploy works" up
check "with an empty database" not docker exec database cat /data/rows
check "and the external data" prints kept compose exec web cat /outside/file

check "node2 is promoted" docker node promote node2
eventually "and votes" prints Reachable docker node ls
NODE=2 eventually "it lists images that it lacks" prints 'shop-web-1 +shop-web' compose images
kill_daemon 2
eventually "without a leader, nothing is listed" refuses 'no leader' compose ps
check "other projects need none" compose -p other ps
