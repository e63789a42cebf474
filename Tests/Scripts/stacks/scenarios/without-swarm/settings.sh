# shellcheck shell=bash disable=SC2034
declare work
machines=2
stores=()
# The guides change /etc, so the scenario has a copy.
cp -a /etc "$work/etc"
mount --bind "$work/etc" /etc
rm /etc/resolv.conf
echo 'nameserver 192.0.2.254' > /etc/resolv.conf
