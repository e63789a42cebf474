# shellcheck shell=bash
# What `waggle deploy` advises in a refusal or a note works when it is followed.
declare work

load "1 2" dnsmasq
box='image: "box:1", stop_signal: SIGKILL, command: busybox httpd -f -h /etc'
# Writes a project's file, and changes to its folder: project NAME LINE...
project() { mkdir -p "$work/$1" && cd "$work/$1" && printf '%s\n' "${@:2}" > compose.yaml; }
up() { waggle_on 1 deploy "$@" 2>&1; }

project shop "services: {web: {$box}, monitor: {$box, pid: host}}"
check "a key that a swarm lacks is refused" refuses 'a project of its own.*network create -d overlay --attachable' up
check "the network is created" docker network create -d overlay --attachable both
both='networks: {default: {name: both, external: true}}'
project shop "services: {web: {$box, volumes: ['data:/data'], deploy: {placement: {constraints: [node.hostname==node2]}}}}" "$both" 'volumes: {data: }'
check "the rest is deployed" up
project monitor "services: {monitor: {$box, pid: host}}" "$both"
check "Compose runs that service" docker compose up -d
eventually "it reaches the project" prints '^web$' docker compose exec monitor busybox timeout 2 wget -qO- http://web/hostname

project edge "services: {proxy: {$box, volumes: ['/run/docker.sock:/run/docker.sock']}}" "$both"
check "a proxy is deployed" up
check "the service has data" docker exec shop_web.1 sh -c 'echo row > /data/file'
cd "$work/shop" || exit
check "it is told how to get to the proxy" prints "node.hostname==node1.*--detach.*'waggle volume move shop_web.1 node1'" up
sed -i s/node2/node1/ compose.yaml
check "its constraint is set" up --detach
check "and its data is moved" waggle_on 1 volume move shop_web.1 node1
check "the proxy's socket shows it" prints shop_web docker ps
check "with its data" prints row docker exec shop_web.1 cat /data/file

server='image: dnsmasq, command: dnsmasq -d -R -i eth0 -A /nas.lan/192.0.2.77'
project hole "services: {dns: {$server, networks: {default: {ipv4_address: 10.9.0.2}}}, app: {$box, dns: 10.9.0.2}}"
check "a name server's fixed address is refused" refuses 'publish port 53.*put that address under dns' up
project hole "services: {dns: {$server, ports: ['192.0.2.1:53:53/udp', '192.0.2.1:53:53']}, app: {$box, dns: 192.0.2.1, scale: 2}}"
check "its port is published instead" up
for n in 1 2; do check "task $n gets its answers" prints 192.0.2.77 docker exec "hole_app.$n" busybox nslookup -type=a nas.lan; done

project parts 'include: [{path: part.yaml, env_file: part.env}]'
echo "{services: {app: {$box, secrets: [key], ports: ['7000-7002:80-82', '7005:90']}}, secrets: {key: {environment: KEY}}}" > part.yaml
echo KEY=sesame > part.env
check "a secret of an included file is refused" refuses 'set KEY .*--env-file' up
check "with that option it is deployed, and a range of ports is one entry" prints ' \*:7000-7002->80-82/tcp, \*:7005->90/tcp$' up --env-file part.env
check "the task has the secret" prints sesame docker exec parts_app.1 cat /run/secrets/key

project pair "services: {a: {$box, volumes: ['data:/data']}, b: {$box -v, volumes: ['data:/data']}}" 'volumes: {data: }'
up --plan > plan || true
check "a plan has two services with one volume" grep 'Tasks to start: pair_a.1 pair_b.1' plan
check "and does not warn of that" not grep 'both write' plan

project tuner "services: {app: {$box, devices: [/dev/none-such]}}"
check "a missing device is named" refuses 'this node has no /dev/none-such' up
sed -i s,none-such,net/tun, compose.yaml
check "one that is not allowed has the line to add" refuses 'does not allow its devices' up
sed -n 's/.*; add \(.*\) to its waggle.json.*/{\1}/p' "$work/output" > "$work/waggle.json"
kill_daemon 1
start_daemon 1 --config "$work/waggle.json"
eventually "with that line it is deployed" up
check "the task has the device" docker exec tuner_app.1 sh -c 'test -c /dev/net/tun'
