# shellcheck shell=bash disable=SC2016
# By the manual: a stack behind a proxy on an encrypted network, a firewall fault, the loss of the only manager, and uninstalling.
declare work

boot 1 2
install_package 1 2
for n in 1 2; do check "node$n is set up" on "$n" 'waggle setup --yes'; done
check "the swarm is created" on 1 'docker swarm init --advertise-addr 192.0.2.1'
check "node2 joins" on 2 "$(on 1 'docker swarm join-token worker | grep docker')"
cat > "$work/share/shop.yml" << 'END'
services:
  proxy:
    image: nginx
    command: /bin/busybox nc -ll -p 80 -e /bin/busybox nc web 80
    ports: ["8080:80"]
    stop_signal: SIGKILL
  web: {image: nginx, stop_signal: SIGKILL}
networks:
  default: {driver_opts: {encrypted: ""}}
END
check "the stack is deployed" on 1 'docker stack deploy --detach=true -c /mnt/shop.yml shop'
for n in 1 2; do eventually "node$n answers" answers "192.0.2.$n:8080"; done
eventually "doctor finds nothing but the guests' missing upstream" on 1 '! waggle doctor | grep Fix | grep -v "upstream DNS"'

check "ufw is enabled on node2 without two of the ports" on 2 'ufw allow 22/tcp && ufw allow 7946/udp && ufw --force enable'
eventually "doctor names the port and the fix" on 1 'waggle doctor | grep "^node2: port 7946/tcp .* Fix: ufw allow 7946/tcp"'
check "the fix is applied" on 2 'ufw allow 7946/tcp'
eventually "the fault is gone" on 1 '! waggle doctor | grep Fix | grep -v "upstream DNS"'
# Both ends send from port 4788, so ufw takes the other one's packets for replies.
for n in 1 2; do check "node$n answers although ufw has no rule for WireGuard" answers "192.0.2.$n:8080"; done

check "a backup is made" on 1 'head -c 32 /dev/urandom > /etc/waggle/backup.key &&
    waggle backup swarm.backup --key-file /etc/waggle/backup.key'
on 1 'tar -c swarm.backup -C /etc/waggle backup.key' | tar -x -C "$work/share"
cut_power 1
check "node2 leaves the lost swarm" on 2 'docker swarm leave --force'
check "it restores the backup" on 2 'waggle restore /mnt/swarm.backup --key-file /mnt/backup.key'
eventually "the stack answers again" answers 192.0.2.2:8080

check "Waggle is uninstalled" on 2 'docker swarm leave --force && apt-get purge -y -qq waggle'
check "Docker works, and nothing is left" on 2 '
    docker run --rm nginx /bin/busybox true
    [ -z "$(docker ps -aq)" ] && [ ! -e /var/lib/waggle ]
    ! { ip link; ip netns; nft list tables; } | grep waggle'
