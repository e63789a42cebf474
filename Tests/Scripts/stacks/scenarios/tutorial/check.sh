# shellcheck shell=bash
# The commands of docs/tutorial.md work as they are printed and print what it shows; so does remote access by TLS.
declare count root work
cd "$work" || exit
# shellcheck source=../../transcript.sh
source "$root/Tests/Scripts/stacks/transcript.sh"
mkdir -p image/bin
cp /bin/busybox image/bin/
for name in $(busybox --list); do [ -e "image/bin/$name" ] || ln -s busybox "image/bin/$name"; done
tar -C image -c . | docker import -c 'ENV PATH=/bin' - busybox:1.36 > /dev/null
timeout 20m python3 "$root/fixtures/demo/upstream.py" "$work/upstream" 192.0.2.254 53 &
helpers=($!)
trap 'kill "${helpers[@]}"; stop_nodes' EXIT

over_tls() {
    local name
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=ca -keyout ca-key.pem -out ca.pem 2> /dev/null
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=node1 -addext subjectAltName=IP:192.0.2.1 -CA ca.pem -CAkey ca-key.pem \
        -keyout key.pem -out cert.pem 2> /dev/null
    name=$(sed -n "s,^    \(socat .*UNIX:\).*,\1$work/1/waggle.sock,p" "$root/docs/guides/security.md")
    nsenter --net=/run/netns/node1 bash -c "exec $name" 2> /dev/null &
    helpers+=($!)
    local remote=(env no_proxy='*' docker --tlsverify -H tcp://192.0.2.1:2376)
    eventually "the swarm answers over TLS" prints shop_web "${remote[@]}" service ls
    check "so does a command with input" prints '^late$' "${remote[@]}" exec -i shop_web.2 sh <<< 'sleep 1; echo late'
    check "a client without a certificate is refused" not get --cacert ca.pem https://192.0.2.1:2376/_ping
}

step() {
    case $2 in
        poweroff)
            over_tls
            kill_daemon "$1"
            ip link set "port$1" down
            ;;
        # These only read, and the reader takes longer to type them than the swarm takes to settle.
        curl* | *' ls'* | *' ps '* | 'waggle doctor') eventually "${2%%$'\n'*}" shows "$@" ;;
        *) check "${2%%$'\n'*}" shows "$@" ;;
    esac
}

type_page < "$root/docs/tutorial.md"
check "all commands were found" test "$count" -gt 20
check "no container is left" test -z "$(on 1 ps -aq)$(on 2 ps -aq)"
