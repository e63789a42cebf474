# shellcheck shell=bash
# node2 installs the archive and node1 the package; both serve one swarm, and are removed in the same way.
# shellcheck disable=SC2016 # The guests expand the variables of their commands.
declare package work

cp "$(dirname "$package")"/* "$work/share/"
boot 1 2
install_package 1
for n in 1 2; do
    check "node$n unpacks the archive" on "$n" '(cd /mnt && sha256sum -c SHA256SUMS) && tar -xzf /mnt/waggle-*-amd64.tar.gz'
done
check "the script leaves the package alone" on 1 'waggle-*/install 2>&1 | grep "Debian package is installed"'
check "it names what a machine lacks, and changes nothing" on 2 '
    library=$(echo /usr/lib/*/libldns.so.3)
    mv /usr/sbin/nft "$library" .
    if waggle-*/install 2> said; then exit 1; fi
    mv nft /usr/sbin/ && mv libldns.so.3 "$library"
    grep nftables said && grep libldns said && [ ! -e /usr/bin/waggle ]'
installer='waggle-*/install' install_package 2
make_swarm 1 2
check "the daemon is shielded from the OOM killer" on 2 'grep -x -e -500 "/proc/$(systemctl show -P MainPID waggle)/oom_score_adj"'
task=$(on 2 'docker ps -q')
check "the script can be repeated" on 2 'echo "{ }" > /etc/waggle/waggle.json; waggle-*/install; grep "{ }" /etc/waggle/waggle.json'
check "which keeps the task" on 2 "docker ps -q | grep $task"

check "the archive is uninstalled" on 2 '/usr/share/waggle/install --uninstall'
check "the package is removed" on 1 'apt-get remove -y -qq waggle'
for n in 1 2; do
    check "on node$n, Docker has its socket, and the state stays" on "$n" '
        docker version > version && ! grep Waggle version && ! pgrep -x waggle && [ ! -e /usr/bin/waggle ] &&
        [ -s /var/lib/waggle/cluster/member.json ] && [ -e /etc/waggle/waggle.json ]'
done
for n in 1 2; do check "node$n installs the archive" on "$n" 'waggle-*/install'; done
restart_machine 2
eventually "the swarm goes on" answers 192.0.2.2:8080
check "a purge leaves nothing" on 2 '
    docker -H unix:///run/waggle/waggle.sock swarm leave
    waggle-*/install --purge
    ! find /usr /etc /var/lib -name "*waggle*" | grep .'
