# shellcheck shell=bash
declare work
export machines=2 WAGGLE_OVERLAY_PUBLISH=0.0.0.0/0,::/0
# To list ufw's rules, nft loads the machine's extensions of iptables, which crash an nft of another release.
mkdir "$work/bin"
ln -s /usr/sbin/nft "$work/bin/"
PATH=$work/bin:$PATH
