# shellcheck shell=bash disable=SC2016
# The same firewall closes the same ports in Waggle's swarm, on node1, and in Docker's with its routing mesh, on node2:
# generated rules, and the commands of the guide.
declare root work

boot 1 2
install_package 1 2
check "node1 is set up" on 1 'waggle setup --yes'
client ip address add 192.0.2.200/24 dev lan
for n in 1 2; do
    check "node$n publishes ports" on "$n" '
        docker swarm init && docker network create -d overlay --attachable shop
        create="docker service create -d --no-resolve-image --network shop --stop-signal KILL"
        $create --name mesh -p 3002:80 -p 443:80 nginx
        $create --name host -p mode=host,published=3000,target=80 nginx
        docker run -d --restart always --stop-signal KILL --network shop -p 3001:80 nginx'
done

# Whether a node answers at these of its published ports, and at no other: has_open N PORT...
has_open() {
    local port found=()
    for port in 443 3000 3001 3002; do if answers "192.0.2.$1:$port"; then found+=("$port"); fi; done
    echo "open: ${found[*]}"
    [ "${found[*]}" = "${*:2}" ]
}
both_have_open() { for n in 1 2; do eventually "$1: node$n answers at ${*:2}" has_open "$n" "${@:2}"; done; }
on_both() { for n in 1 2; do check "$1 on node$n" on "$n" "$2"; done; }

# The commands of a section of the guide.
guide() { sed -n "/^### $1\$/,/^##/s/^    //p" "$root/docs/guides/firewalls.md"; }

both_have_open "without rules" 443 3000 3001 3002
check "generated rules close the same ports" client env PROBE_SECONDS=2 NODE_SHELL="ssh -F $work/ssh 192.0.2.{} sh" \
    "$root/Tests/Scripts/stacks/scenarios/firewall/compare.py" 1 2 3 4
cat "$work/output"

on_both "the guide for ufw" "cp /etc/ufw/after.rules /root; $(guide ufw)"
both_have_open ufw 443

on_both "the guide for ufw-docker" 'cat /root/after.rules - > /etc/ufw/after.rules << END
*filter
:ufw-user-forward - [0:0]
:DOCKER-USER - [0:0]
-A DOCKER-USER -j ufw-user-forward
-A DOCKER-USER -s 172.16.0.0/12 -j RETURN
-A DOCKER-USER -d 172.16.0.0/12 -p tcp --syn -j DROP
-A DOCKER-USER -j RETURN
COMMIT
END
'"$(guide ufw-docker)"
both_have_open ufw-docker 443
on_both "the containers' port is allowed" 'ufw route allow proto tcp from any to any port 80'
both_have_open "with that rule" 443 3000 3001
check "the rule is deleted" on 1 'ufw route delete allow proto tcp from any to any port 80'
cut_power 2
restart_machine 1
eventually "the containers run after a reboot" on 1 '[ "$(docker ps -q | wc -l)" = 3 ]'
eventually "and the ports are closed" has_open 1 443

check "ufw makes room for firewalld" on 1 'ufw disable && iptables -F DOCKER-USER && systemctl start firewalld'
eventually "which closes nothing" has_open 1 443 3000 3001 3002
check "the guide for firewalld" on 1 "$(guide firewalld)"
eventually "firewalld closes the ports" has_open 1 443

check "firewalld is stopped" on 1 'systemctl stop firewalld && nft flush ruleset'
eventually "all ports are open" has_open 1 443 3000 3001 3002
check "the guide for nftables" on 1 "$(guide 'Your own nftables')"
eventually "the containers run" on 1 '[ "$(docker ps -q | wc -l)" = 3 ]'
eventually "nftables closes the ports" has_open 1 443
