# shellcheck shell=bash
# Docker's swarm survives the install and a reboot, moves to Waggle, and moves back.
# shellcheck disable=SC2016 # The guests expand the variables of their commands.
declare work

boot 1 2
check "Docker's swarm is created" on 1 'install /mnt/docker /usr/local/bin/; docker swarm init'
check "node2 joins" on 2 "install /mnt/docker /usr/local/bin/; $(on 1 'docker swarm join-token worker | grep docker')"
install_package 1 2
check "a database is created on node2" on 1 '
    head -c 999 /dev/urandom > /root/secret
    docker secret create password /root/secret
    docker node update --availability pause node1
    docker service create -q --no-resolve-image --name db --secret password -p 8080:80 --stop-signal KILL \
        --mount source=rows,target=/data nginx busybox httpd -f -h /data
    docker node update --availability active node1
    docker service update -d --constraint-add "node.id==$(docker node inspect -f {{.ID}} node2)" db'
check "it has data" on 2 'echo rows > /var/lib/docker/volumes/rows/_data/hostname'
secret=$(on 1 'cksum < /root/secret')

# Whether the database answers through the mesh, and has its secret: serves SERVER.
serves() {
    [ "$(answers 192.0.2.1:8080)" = rows ] && on 1 "docker version | grep -c Waggle | grep -x $1" \
        && [ "$(on 2 'docker exec $(docker ps -q -f name=db.) busybox cat /run/secrets/password | cksum')" = "$secret" ]
}
eventually "Docker serves it" serves 0
restart_machine 1
eventually "Docker serves it after a reboot" serves 0

check "the swarm is saved" on 1 'head -c 32 /dev/urandom > key; waggle import save swarm --key-file key'
join=$(grep -o 'waggle setup --join [^#]*' "$work/output")
on 2 "$join --yes" &> "$work/joining" &
joining=$!
eventually "node2 waits" grep -q '^Waiting' "$work/joining"
check "node1 imports it" on 1 'waggle setup --yes --import swarm --key-file key'
check "node2 has joined" wait "$joining"
eventually "Waggle serves it" serves '[1-9]'

on 2 'waggle setup --undo --unpark --yes' &> "$work/leaving" &
leaving=$!
check "node1 goes back" on 1 'waggle setup --undo --unpark --yes'
check "node2 goes back" wait "$leaving"
eventually "Docker serves it again" serves 0
