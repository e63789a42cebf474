# shellcheck shell=bash
# An arm64 guest with 16K pages shares a swarm with an amd64 one, which has Debian sid's kernel and userns-remap.
# shellcheck disable=SC2016 # The guests expand the variables of their commands.
declare here package work
declare -a kinds=([1]=newest [2]=arm64)

cp "$(dirname "$package")"/waggle-*-arm64.tar.gz "$work/share/"
boot "${!kinds[@]}"
prepare_guest() {
    if [ "$1" = 1 ]; then
        check "node1 remaps its containers' users" on 1 '
            echo daemon:200000:65536 | tee /etc/subuid /etc/subgid
            echo "{\"userns-remap\": \"daemon\"}" > /etc/docker/daemon.json
            systemctl restart docker'
        install_package 1
    else
        check "node2 has 16K pages" on 2 '[ "$(uname -m) $(getconf PAGESIZE)" = "aarch64 16384" ]'
        check "the installer tries it" on 2 'tar -xzf /mnt/waggle-*.tar.gz && waggle-*/install --check'
        installer='waggle-*/install' install_package 2
    fi
}
for_both prepare_guest
# shellcheck source=../tutorial.sh
source "$here/tutorial.sh"
check "node1 routes answers to each node" routes_answers 1
lose_a_node
