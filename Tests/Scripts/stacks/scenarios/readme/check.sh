# shellcheck shell=bash
# The README's examples work as they are printed, in their order, and so does the DNS guide's configuration.
# `waggle setup` needs systemd, so only the guest `readme` types that line.
declare root waggle work
cd "$work" || exit
# shellcheck source=../../transcript.sh
source "$root/Tests/Scripts/stacks/transcript.sh"

# busybox and this machine's dig stand in for both programs.
for file in /bin/busybox /usr/bin/dig $(ldd /usr/bin/dig | grep -oE '/[^ ]+'); do install -D "$file" "tree$file"; done
ln -s busybox tree/bin/sleep
tar -C tree -c . | docker import -c 'CMD ["/bin/busybox", "httpd", "-f", "-h", "/etc"]' - nginx > /dev/null
docker tag nginx nicolaka/netshoot

step() {
    local how=check
    [[ $2 != dig* ]] || how=eventually
    [ "$2" = 'waggle setup' ] || "$how" "${2%%$'\n'*}" shows "$@"
}
type_page < <(sed -n '/^## Names on two/,/^## Limits/p' "$root/README.md")
check "the app answers" get 192.0.2.1:8080/hostname

block() { sed -n "/^## $1/,/^## /s/^    //p" "$root/docs/guides/dns.md"; }
block 'A whole configuration' > whole.json
block 'Zone files' > db.home
check "the guide's configuration has no fault" "$waggle" daemon --config whole.json --check
kill_daemon 1
nsenter --net=/run/netns/node1 "$waggle" daemon --config whole.json --state-dir "$work/whole" --socket "$work/whole.sock" &> whole.log &
whole=$!
eventually "it answers an endpoint" prints 192.0.2.9 dig +short @192.0.2.1 db.lab.test
check "and its zone" prints 192.0.2.30 dig +short @192.0.2.1 shop.apps.home.example
kill "$whole"
wait "$whole"

check "the demo runs" env "WAGGLE_BIN=$waggle" WAGGLE_DEMO_ONCE=1 "$root/fixtures/demo/run"
shown=$(tr -s ' \n' ' ' < "$work/output")
while read -r query && read -r answer; do
    check "it shows $query" grep -F "$query $answer " <<< "$shown"
done < <(sed -n '/^    \$ dig/,/^$/p' "$root/README.md")
