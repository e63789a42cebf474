# shellcheck shell=bash
# The page shows a shop with one problem. PICTURE=$PWD/docs/page.png renews the README's picture.
declare waggle work

check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
for n in 2 3; do check "node$n joins" on "$n" swarm join --token "$(docker swarm join-token -q manager)" 192.0.2.1:2377; done
eventually "the nodes are well" waggle_on 1 doctor
# busybox stands in for the programs.
for image in $(docker compose config --images); do docker tag box:1 "$image"; done
check "the shop is deployed" waggle_on 1 deploy
eventually "a service listens on the wrong address" prints 'shop_admin publishes 3000' waggle_on 1 status

WAGGLE_SOCKET=$work/1/waggle.sock "$waggle" ui > "$work/url" &
ui=$!
trap 'kill "$ui"; stop_nodes' EXIT
eventually "the page is served" grep http "$work/url"
check "it counts one problem, and the picture is taken" timeout 60 ./capture.py "$(< "$work/url")" "$work/browser" "${PICTURE:-$work/page.png}"
