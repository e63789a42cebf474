# shellcheck shell=bash
# A project goes back to its last working release with one command, and follows Compose's variables in .env.
declare work

mkdir "$work/shop"
cd "$work/shop" || exit
up() { waggle_on 1 deploy "$@" 2>&1; }
project() { waggle_on 1 project "$@" 2>&1; }
history() { waggle_on 1 project history --json | jq -r '[.[] | "\(.release // "current"):\(.worked)"] | join(" ")'; }
# release NUMBER COMMAND [SERVICE]
release() {
    echo "$1" > version
    printf 'FROM box:1\nCOPY version /\nSTOPSIGNAL SIGKILL\nCMD %s\n' "$2" > Dockerfile
    cat > compose.yaml << END
x-here: &here {placement: {constraints: [node.hostname==node1]}}
services:
  migrate: {build: ., command: sh -c 'echo $1 >> /runs/log', volumes: ["runs:/runs"], deploy: *here}
  web:
    build: .
    environment: {RELEASE: marker-of-release-$1}
    configs: [conf]
    secrets: [password]
    depends_on: {migrate: {condition: service_completed_successfully}}
  store: {build: ., command: sleep 9999, restart: always, volumes: ["data:/data"]}
  ${3:-}
configs: {conf: {content: "conf $1"}}
secrets: {password: {environment: PASSWORD}}
volumes: {runs: {}, data: {}}
END
}

export PASSWORD=first
release 1 'sleep 9999' 'old: {build: ., command: sleep 9999}'
check "release 1 is deployed" up
check "it has no earlier release" refuses 'has no earlier release' project rollback
check "an unchanged deploy" up -d
check "stores nothing" prints '^current:' history

export PASSWORD=second
release 2 'exit 3' 'new: {build: ., command: sleep 9999}'
check "release 2 fails, and names the way back" refuses "release 1 with 'waggle project rollback -p shop'" up --remove-orphans
for n in 3 4 5 6 7; do
    release "$n" 'exit 3' 'new: {build: ., command: sleep 9999}'
    # Builds take most of the time.
    [ "$n" = 7 ] || sed -i 's/{build: \./{image: "box:1", stop_signal: SIGKILL/' compose.yaml
    check "release $n fails too" refuses 'web failed' up
done
check "the history keeps the one that worked" prints '^1:true 3:false 4:false 5:false 6:false current:false$' history
check "and shows a table" prints '^1 .* yes +migrate,old,store,web' project history
check "no secret shows the specs" not prints release docker secret ls
check "nor does an event" not prints release- docker events --since 1 --until 0s -f type=secret
check "nor the history" not prints marker-of-release project history --json
check "a prune keeps its builds" docker image prune -af
check "a wrong number is refused" refuses 'has no release 2' project rollback 2
check "an older image for a volume needs consent" refuses 'store gets an older image' project rollback <<< n
check "without which nothing changes" prints shop_new docker service ls

job=$(docker service ps -q shop_migrate)
check "one command goes back" project rollback --yes
check "to the build, the config and the variable, with the current secret" prints '^1 conf 1 marker-of-release-1 second$' \
    docker exec shop_web.1 sh -c "echo \$(cat /version) \$(cat /conf) \$RELEASE \$(cat /run/secrets/password)"
check "the removed service is back" prints '^1$' docker exec shop_old.1 cat /version
check "the added one is gone" not prints shop_new docker service ls
check "the job has not run again" test "$(docker service ps -q shop_migrate)" = "$job"
check "a second rollback changes nothing" prints 'has release 1 already' project rollback
check "the doctor finds nothing" finds_none 1 shop_web
check "the metrics count the failures" prints 'waggle_service_failures_total\{service="shop_web"\} 6' at 1 curl -s 127.0.0.1:9353/metrics
check "and have the replicas" prints 'waggle_service_replicas_healthy\{service="shop_web"\} 1' at 1 curl -s 127.0.0.1:9353/metrics
check "and the job's last success" prints 'waggle_job_last_success_timestamp_seconds\{service="shop_migrate"\} 1[0-9]{9}' at 1 curl -s 127.0.0.1:9353/metrics
check "the project is removed" project down
check "with its history" refuses 'not deployed' project history

mkdir "$work/site"
cd "$work/site" || exit
printf 'FROM %s\nSTOPSIGNAL SIGKILL\nCMD sleep 9999\n' box:1 > Dockerfile
docker image inspect box:1 &> /dev/null || on 2 save box:1 | docker load > /dev/null
printf '%s\n' COMPOSE_FILE=other.yaml COMPOSE_PROFILES=local COMPOSE_COMPATIBILITY=true > .env
touch web.env
cat > other.yaml << 'END'
services:
  db: {build: ., profiles: [local]}
  web: {build: ., depends_on: [db], env_file: web.env}
  tool: {build: ., profiles: [tools], depends_on: [db]}
END
check "a service of another profile is deployed beside those of .env" up -d tool
check "with the image name of Compose 1" prints 'site_db .* site_db' docker service ls
eventually "and its file" prints 'site/other.yaml' docker compose ls
rm web.env
check "the project stops without its env_file" project stop
cd "$work" || exit
COMPOSE_PROJECT_NAME=site check "and is removed by its variable" project down
