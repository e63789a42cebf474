# shellcheck shell=bash
# dockerd and Waggle run in a user namespace, as in LXC: the mesh keeps the client's address, and the tutorial works.
declare here waggle

check "the map of ids is limited" grep -q 65536 /proc/self/uid_map
check "the kernel passes the trial" at 2 "$waggle" trial
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
# shellcheck disable=SC2016 # The task expands the variable.
check "a task tells its client's address" docker service create -d --no-resolve-image --name peer -p 9000:80 \
    --constraint node.hostname==node1 --stop-signal KILL box:1 sh -c '
    mkdir /cgi-bin; printf "%s\n" "#!/bin/sh" "echo; echo \$REMOTE_ADDR" > /cgi-bin/peer; chmod +x /cgi-bin/peer; exec httpd -f -h /'
sees_client() { prints 192.0.2.254 get "192.0.2.$1:9000/cgi-bin/peer"; }
eventually "it sees the client through its own node" sees_client 1
check "a network is created" docker network create -d overlay own
check "a task with one interface does the same" docker service create -d --no-resolve-image --name own -p 9001:80 --network own \
    -l waggle.interfaces=own --stop-signal KILL box:1 sh -c "$(docker service inspect -f '{{index .Spec.TaskTemplate.ContainerSpec.Args 2}}' peer)"
eventually "it has only eth0" prints '^eth0$' docker exec own.1 sh -c 'cd /sys/class/net && echo eth*'
check "node2 joins" on 2 swarm join --token "$(docker swarm join-token -q worker)" 192.0.2.1:2377
for n in 1 2; do eventually "it sees the client through node$n" prints 192.0.2.254 get "192.0.2.$n:9001/cgi-bin/peer"; done
eventually "so does the first, through a node that has joined after its start" sees_client 2
check "the machine's own, older nft reads the rules" at 1 /usr/sbin/nft list ruleset
kill_daemon 1
start_daemon 1
check "also after a restart" sees_client 2

inner=(nsenter --net --target "$(docker inspect -f '{{.State.Pid}}' "$(docker ps -qf name=peer)")")
check "the task deletes its routing rules" "${inner[@]}" sh -c 'ip rule delete priority 90; ip rule delete priority 90 || true'
eventually "they come back" sees_client 2
check "node2 leaves" on 2 swarm leave
check "and is removed" docker node rm --force node2
eventually "the task has one rule left" prints '^1$' "${inner[@]}" sh -c 'ip rule | grep -c fwmark'

check "a service asks for groups that are not mapped" docker service create -d --no-resolve-image --name asking \
    --restart-condition none --sysctl 'net.ipv4.ping_group_range=0 2147483647' box:1 sleep 999
eventually "that setting is not passed over" prints ping_group_range docker service ps --no-trunc asking
check "node1 leaves" docker swarm leave --force

# shellcheck source=../tutorial/check.sh
source "$here/scenarios/tutorial/check.sh"
