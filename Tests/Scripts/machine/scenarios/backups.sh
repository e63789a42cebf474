# shellcheck shell=bash
# The package's timer is off; once it is on, it keeps a number of backups, and the newest one restores the swarm.
# shellcheck disable=SC2016 # The guests expand the variables of their commands.
boot 1
install_package 1
make_swarm 1
check "the timer is off" not on 1 'systemctl is-enabled waggle-backup.timer || systemctl is-active waggle-backup.timer'
check "it is turned on" on 1 '
    head -c 32 /dev/urandom > /etc/waggle/backup.key
    printf "[Service]\nEnvironment=KEEP=2\n" | systemctl edit --stdin waggle-backup.service
    systemctl enable --now waggle-backup.timer'
check "two of three backups stay" on 1 '
    for n in 1 2 3; do systemctl start waggle-backup.service; done
    [ "$(ls /var/backups/waggle | wc -l)" = 2 ]'
check "the newest is restored" on 1 '
    docker swarm leave --force
    waggle restore /var/backups/waggle/*-3.backup --key-file /etc/waggle/backup.key'
eventually "its service answers" answers 192.0.2.1:8080
