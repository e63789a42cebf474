# shellcheck shell=bash
# A volume moves between two guests, with only the rights of the package's unit.
boot 1 2
install_package 1 2
make_swarm 1 2
check "a service with a volume runs on node1" on 1 '
    docker node update --availability pause node2
    docker service create -q --no-resolve-image --name db --mount source=data,target=/data --stop-signal KILL nginx
    docker node update --availability active node2
    cd /var/lib/docker/volumes/data/_data
    mkdir closed && echo rows > closed/file && ln closed/file twin && ln -s twin link && mknod device c 1 3
    chown -hR 999:998 . && chmod 2700 closed && chmod 4600 twin'
check "it moves" on 1 'waggle volume move db.1 node2'
contents='tar -C /var/lib/docker/volumes/data/_data -c --sort=name --numeric-owner . | cksum'
check "owners, modes and links are the same" test "$(on 1 "$contents")" = "$(on 2 "$contents")"
cut_power 2
boot 2
eventually "the task reads its data after a power cut" on 2 'docker exec db.1 busybox grep rows /data/link'
