# shellcheck shell=bash
# A test expects the whole default pool, which would leave out the subnet of a name server in 10.0.0.0/8.
declare work
echo 'nameserver 192.0.2.254' > "$work/resolv.conf"
mount --bind "$work/resolv.conf" /etc/resolv.conf
