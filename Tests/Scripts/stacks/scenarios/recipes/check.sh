# shellcheck shell=bash
# The manual's recipes work as they are printed: a deploy from CI, and a floating address with keepalived.
declare root waggle work
helpers=()
trap 'kill "${helpers[@]}"; wait "${helpers[@]}" || true; stop_nodes' EXIT
recipe() { sed -n "/^## $2/,/^## /s/^    //p" "$root/docs/guides/$1.md"; }

# Both ends of SSH get a home of their own, in this scenario's mounts alone.
home=$work/home
mkdir -p "$home/.ssh" "$work/bin" "$work/checkout"
ln -s "$waggle" "$work/bin/waggle"
{ printf "%s:x:0:0::$home:/bin/sh\n" root deploy && grep ^nobody: /etc/passwd; } > "$work/passwd"
mount --bind "$work/passwd" /etc/passwd
ssh-keygen -q -t ed25519 -N '' -f "$home/.ssh/id_ed25519"
echo "192.0.2.1 $(dropbearkey -t ed25519 -f "$work/host-key" 2>&1 | grep ^ssh-)" > "$home/.ssh/known_hosts"
variables="PATH=$work/bin:$PATH DOCKER_CONFIG=$work WAGGLE_SOCKET=$work/1/waggle.sock"
echo "command=\"export $variables; eval \$SSH_ORIGINAL_COMMAND\" $(< "$home/.ssh/id_ed25519.pub")" > "$home/.ssh/authorized_keys"
nsenter --net=/run/netns/node1 dropbear -F -s -r "$work/host-key" -p 192.0.2.1:22 &
helpers+=($!)
eventually "the manager takes the job's key" ssh -n deploy@192.0.2.1 true

cd "$work/checkout" || exit
git init -q
echo 'services: {web: {build: ., ports: ["8080:80"], scale: 2, stop_signal: KILL}}' > compose.yaml
# Commits a page and a command, and runs the job.
job() {
    echo "$1" > index.html
    printf 'FROM box:1\nCOPY index.html /\nCMD %s\n' "${2:-busybox httpd -f}" > Dockerfile
    git add . && git -c user.name=ci -c user.email=ci@example.com commit -qm "$1"
    bash -o pipefail -c "$(recipe compose 'From CI')"
}
check "the job deploys" job first
check "its page is served" prints first get 192.0.2.2:8080
check "a broken commit fails the job, with its log" refuses 'no database' job broken 'echo no database; exit 3'
check "the next one repairs it" job second

recipe networks 'One floating address' > "$work/keepalived.conf"
for n in 1 2; do
    nsenter "--net=/run/netns/node$n" env -i "$(command -v keepalived)" --dont-fork --log-console --vrrp \
        -f "$work/keepalived.conf" -p "/run/keepalived$n.pid" -r "/run/vrrp$n.pid" &>> "$work/$n/log" &
    helpers+=($!)
done
holds() { prints 192.0.2.100 at "$1" ip address; }
eventually "the floating address answers" prints second get 192.0.2.100:8080
for n in 2 1; do
    at "$n" nft 'table ip planted { chain out { type filter hook output priority -200; tcp dport 8080 drop; }; }'
    eventually "node$n gives it up while its port is silent" eval "holds $((3 - n)) && ! holds $n"
    eventually "it answers on the other node" prints second get 192.0.2.100:8080
    at "$n" nft delete table ip planted
done
check "that node keeps its own address" prints '^192.0.2.2$' on 2 info -f '{{.Swarm.NodeAddr}}'
ip link set port2 down
eventually "it answers after the loss of that node" prints second get 192.0.2.100:8080
