# shellcheck shell=bash
# Debian 11's kernel 5.10 shares a swarm with Debian 13's, which has AppArmor and ufw; then it gets that kernel too.
declare here
declare -a kinds=([1]=apparmor [2]=old)

boot "${!kinds[@]}"
check "node1 enforces AppArmor's profiles" on 1 'systemctl is-active apparmor && grep enforce /sys/kernel/security/apparmor/profiles'
check "node1 has ufw" on 1 'ufw allow 22,2377,7946/tcp && ufw allow 4788,4789,7946/udp && ufw --force enable'
check "node2 has Linux 5.10" on 2 'uname -r | grep ^5.10'
for_both install_package
# shellcheck source=../tutorial.sh
source "$here/tutorial.sh"
check "node2 routes answers to each node" routes_answers 2
check "node1 does not" not routes_answers 1

# With a project's labels; like most servers, it exits with 0 when it is told to stop.
check "node2 gets a task with one interface" on 1 "docker service create -d --name own -p 9003:80 --network shop_default \
    -l waggle.interfaces=own -l waggle.project.node=none --restart-condition on-failure --constraint node.hostname==node2 \
    busybox:1.36 sh -c 'trap \"exit 0\" TERM; httpd -f -h / -p \$(hostname -i):80 & wait'"
for n in 1 2; do eventually "it sees the client through node$n" fetch "192.0.2.$n:9003/cgi-bin/peer" 192.0.2.254; done
restart_machine 2
eventually "it comes back after a reboot" fetch 192.0.2.1:9003/cgi-bin/peer 192.0.2.254
check "it is removed" on 1 'docker service rm own'

on 2 sync
cut_power 2
kinds[2]=plain
boot 2
eventually "after a kernel update, its task sees the client" fetch 192.0.2.1:9002/cgi-bin/peer 192.0.2.254
check "without a rule for each node" not routes_answers 2
lose_a_node
