# shellcheck shell=bash disable=SC2016
# Published ports answer and tasks reach other hosts beside nftables.service, ufw, firewalld and iptables-legacy.
declare work

boot 1
install_package 1
make_swarm 1
mkdir "$work/www" && echo outside > "$work/www/page"
client busybox httpd -p 192.0.2.254:8000 -h "$work/www"

works() {
    eventually "$1: the service answers" answers 192.0.2.1:8080
    eventually "$1: a task reaches another host" on 1 '
        docker exec "$(docker ps -q -f name=web)" /bin/busybox timeout 10 /bin/busybox wget -qO- http://192.0.2.254:8000/page'
    check "$1: the node reports no problem" not on 1 'waggle status | grep ^problem'
}

check "ufw is enabled" on 1 'ufw allow 22/tcp && ufw --force enable'
works ufw
check "the ruleset is flushed" on 1 'ufw disable && systemctl restart nftables'
works "after a flush"
check "the repair is logged" on 1 'journalctl -u waggle | grep "restored the firewall rules"'
check "ufw is enabled without dockerd's chains" on 1 'ufw --force enable && ! iptables -S DOCKER-USER'
works "ufw alone"

check "firewalld is started" on 1 'ufw disable && systemctl start firewalld'
works firewalld
check "firewalld is restarted" on 1 'systemctl restart firewalld'
works "firewalld again"

check "the machine changes to iptables-legacy" on 1 '
    update-alternatives --set iptables /usr/sbin/iptables-legacy
    update-alternatives --set ip6tables /usr/sbin/ip6tables-legacy'
restart_machine 1
works iptables-legacy
check "dockerd drops by iptables-legacy" on 1 'iptables-legacy -S FORWARD | grep "P FORWARD DROP"'
