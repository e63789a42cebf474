# shellcheck shell=bash
# Containers with options at random are created again from what `inspect` shows, as Watchtower and Portainer do.
declare work

for n in 1 2; do
    check "net$n is created" docker network create -d overlay --attachable --subnet "10.7.$n.0/24" "net$n"
    check "node$n has a network of its own" on "$n" network create own
    check "and a container to link to" on "$n" run -d --stop-signal KILL --name linked box:1 sleep 999
done
check "a peer runs" docker run -d --stop-signal KILL --name peer --network net1 box:1 sleep 999
for seed in $(seq "${SEEDS:-12}"); do
    check "seed $seed" ./recreate.py "$work/$((seed % 2 + 1))/waggle.sock" "$seed"
done

mkdir -p "$work/init/usr/"{bin,sbin} "$work/init/bin"
ln -s usr/sbin "$work/init/sbin"
cp /bin/busybox "$work/init/bin/sh"
printf '#!/bin/sh\necho own "$@"\n' > "$work/init/usr/bin/docker-init"
chmod +x "$work/init/usr/bin/docker-init"
tar -C "$work/init" -c . | docker import - init > /dev/null
check "the gate does not hide an image's own docker-init" prints '^own -- started$' \
    timeout 20 docker run --rm --network net1 init sh -c 'exec docker-init -- started'
