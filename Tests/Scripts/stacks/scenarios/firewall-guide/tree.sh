# shellcheck shell=bash disable=SC2034
declare root work
# The firewalls run in a tree of their own, with a copy of its /etc.
tree=$root/.build-tools/firewalls/tree
cp -a "$tree/etc" "$work/etc"
mount --bind "$work/etc" "$tree/etc"
for folder in run tmp var/log; do mount -t tmpfs none "$tree/$folder"; done
for folder in dev proc; do mount --rbind "/$folder" "$tree/$folder"; done
node1=(nsenter --net=/run/netns/node1)
shell=("${node1[@]}" chroot "$tree" bash -ec)
