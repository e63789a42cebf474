# shellcheck shell=bash
# A project's task gets its private image with the login of --with-registry-auth, and otherwise from another node.
declare work

# The password is "secret".
cat > "$work/users" << 'END'
me:$2y$04$IFBwymJAl3iwp9J3lBjzDuvEtElFYhJ3TZb55W/0352VsW2u6jFTi
END
cat > "$work/registry.yml" << END
{version: 0.1, storage: {filesystem: {rootdirectory: $work/registry}}, http: {addr: ':5000'}, auth: {htpasswd: {realm: a, path: $work/users}}}
END
timeout 20m docker-registry serve "$work/registry.yml" &> /dev/null &
registry=$!
trap 'kill "$registry"; stop_nodes' EXIT
mkdir -p "$work/shop"
cd "$work/shop" || exit
eventually "the user logs in" docker login -u me -p secret 192.0.2.254:5000
echo services: > compose.yaml
for name in pulled copied lost; do
    echo "$name" > name
    image=192.0.2.254:5000/$name:1
    DOCKER_BUILDKIT=0 check "$name is built" on 2 build -q -t "$image" -f - . <<< $'FROM box:1\nCOPY name /'
    check "and pushed" on 2 push -q "$image"
    on 2 image rm "$image" > /dev/null
    echo "  $name: {image: '$image', command: sleep 9999, stop_signal: SIGKILL, scale: 0}" >> compose.yaml
done
up() { waggle_on 1 deploy "$@" 2>&1; }
engine() { docker -H "unix://$work/2/engine/engine.sock" "$@"; }
start() { check "$1 goes to node2" docker service update -d --no-resolve-image --replicas 1 --constraint-add node.hostname==node2 "shop_$1"; }

check "the project is deployed" up --with-registry-auth
if curl -fso /dev/null --unix-socket "$work/1/engine/engine.sock" localhost/v1.53/_ping; then
    check "without an export" not prints . docker events --since 1 --until 0s -f event=save
fi
check "the user logs out" docker logout 192.0.2.254:5000
check "it is deployed without a login" up --with-registry-auth
mkdir locked
printf '#!/bin/sh\necho the store is locked; exit 1\n' > locked/docker-credential-locked
chmod +x locked/docker-credential-locked
jq '.credsStore = "locked"' "$work/config.json" > locked/config.json
PATH=$PWD/locked:$PATH DOCKER_CONFIG=$PWD/locked check "a locked store is named" refuses 'error getting credentials' up --with-registry-auth

check "the manager loses two of them" docker image rm 192.0.2.254:5000/{pulled,lost}:1
start pulled
eventually "node2 pulls with the stored login" prints '^pulled$' docker exec shop_pulled.1 cat /name
sed -i s/^me/other/ "$work/users"
start copied
eventually "after the login has expired, it gets the manager's copy" prints '^copied$' docker exec shop_copied.1 cat /name
check "which shows under the service's name for it" prints '5000/copied:1' on 2 ps
start lost
eventually "what no node has is rejected with the registry's error" prints 'Rejected.*(unauthorized|401)' docker service ps --no-trunc shop_lost

sed -i s/^other/me/ "$work/users"
check "the user logs in again" docker login -u me -p secret 192.0.2.254:5000
echo kept > name
DOCKER_BUILDKIT=0 check "another image is built" docker build -q -t 192.0.2.254:5000/kept:1 -f - . <<< $'FROM box:1\nCOPY name /'
check "and pushed" docker push -q 192.0.2.254:5000/kept:1
echo "services: {kept: {image: '192.0.2.254:5000/kept:1', command: sleep 9999, stop_signal: SIGKILL, scale: 0}}" > compose.yaml
check "it is deployed without the flag" up --remove-orphans
check "and known to need a login" prints '"waggle.project.access": "login"' docker service inspect shop_kept
eventually "a second node keeps it, although it has no task" prints 'waggle.invalid/.*kept' engine image ls
start kept
eventually "and runs it" prints '^kept$' docker exec shop_kept.1 cat /name
check "without a pull" not prints kept engine events --since 1 --until 0s -f event=pull
sed -i 's/scale: 0/scale: 1/' compose.yaml
check "with the flag it is deployed again" up --with-registry-auth
task=$(docker service ps -q -f desired-state=running shop_kept)
PATH=$PWD/locked:$PATH DOCKER_CONFIG=$PWD/locked check "without it, a locked store does not matter" up
check "and dropping the login replaces no task" prints "^$task$" docker service ps -q -f desired-state=running shop_kept
sed -i s/^me/other/ "$work/users"

# node2 compresses a layer of node1 in its own way, so node1 pulls the image without that layer's file.
cp /etc/services .
tar -c services | gzip -1 | docker import - layer > /dev/null
docker create --name unpacked layer none > /dev/null
docker save layer | on 2 load > /dev/null
check "another user logs in" docker login -u other -p secret 192.0.2.254:5000
on 2 tag layer 192.0.2.254:5000/layer:1
check "the layer is pushed" on 2 push -q 192.0.2.254:5000/layer:1
check "and pulled" docker pull -q 192.0.2.254:5000/layer:1
docker tag 192.0.2.254:5000/layer:1 retagged
echo 'services: {a: {image: retagged, scale: 0}}' > compose.yaml
check "under another name it is refused with the true cause" refuses 'cannot export retagged' up
sed -i "s,retagged,'192.0.2.254:5000/layer:1'," compose.yaml
check "the advice is followed" up
