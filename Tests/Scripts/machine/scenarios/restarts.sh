# shellcheck shell=bash disable=SC2016
# Docker's socket after `waggle setup`: who reaches it, across a restart of each daemon and a reboot, until the purge.
declare work

boot 1 2
install_package 1 2
make_swarm 1 2

printf '#!/bin/sh\nexec %s -F %s "$@"\n' "$(command -v ssh)" "$work/ssh" | install -D /dev/stdin "$work/bin/ssh"
check "ssh reaches the swarm" client env "PATH=$work/bin:$PATH" "$work/share/docker" -H ssh://192.0.2.1 service inspect web
check "Docker's group has access, and no other user" on 1 '
    setpriv --reuid 65534 --regid docker --clear-groups docker service ls
    ! setpriv --reuid 65534 --regid 65534 --clear-groups docker ps'

mounted='curl -fs --unix-socket "/proc/$(docker inspect -f {{.State.Pid}} proxy)/root/d.sock" http://d/services'
check "a container mounts the socket" on 1 '
    docker run -d --name proxy --restart always --stop-signal KILL -v /var/run/docker.sock:/d.sock nginx'
check "the sockets outlive Waggle" on 1 '
    before=$(stat -c %i /run/docker.sock /run/waggle/waggle.sock; docker ps -q -f name=proxy)
    systemctl restart waggle
    [ "$(stat -c %i /run/docker.sock /run/waggle/waggle.sock; docker ps -q -f name=proxy)" = "$before" ]'
check "the container reaches the swarm" on 1 "$mounted"
check "the service still answers" answers 192.0.2.1:8080
check "dockerd restarts" on 1 'systemctl restart docker'
eventually "the service answers again" answers 192.0.2.1:8080
check "the container reaches the swarm again" on 1 "$mounted"

restart_machine 1
eventually "the service answers after the reboot" answers 192.0.2.1:8080
check "the container reaches the swarm after the reboot" on 1 "$mounted"

check "--undo needs no daemon" on 2 '
    docker swarm leave
    systemctl mask --now waggle.service
    waggle setup --undo --yes
    docker run --rm nginx sh -c true'
check "the purge leaves a working Docker" on 1 '
    docker swarm leave --force
    apt-get purge -y -qq waggle
    docker run --rm nginx sh -c true
    [ -z "$(find /etc /var/lib/waggle -name "*waggle*" 2> /dev/null)$(nft list ruleset | grep waggle)" ]'
