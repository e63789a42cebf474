# shellcheck shell=bash disable=SC2034
declare work
machines=2
# Both nodes have the same dockerd: the newest with iptables-nft, or with IPTABLES=legacy the current one.
stores=([1]=newest [2]=newest)
if [ "${IPTABLES:-}" = legacy ]; then
    stores=()
    mkdir "$work/bin"
    for name in ip{,6}tables{,-save,-restore}; do ln -s "$(command -v xtables-legacy-multi)" "$work/bin/$name"; done
    PATH=$work/bin:$PATH
fi
