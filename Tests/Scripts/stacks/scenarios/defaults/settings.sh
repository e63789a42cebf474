# shellcheck shell=bash
# Both engines see a folder on the disk, and one that the mount table calls GlusterFS.
declare work
export DISK=$work/disk SHARE=$work/share
mkdir -p "$DISK/uploads" "$DISK/server/"{media,files} "$SHARE"
ln -s "$SHARE/media" "$DISK/link"
setpriv --pdeathsig KILL bindfs -f -o subtype=glusterfs "$DISK/server" "$SHARE" &
until mountpoint -q "$SHARE"; do kill -0 $! && sleep 0.1; done
trap 'umount -l "$SHARE"; stop_nodes' EXIT
