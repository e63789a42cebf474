# shellcheck shell=bash
# The README's first example works as it is printed. `waggle setup` needs systemd, so only the guest `readme` types that line.
declare root waggle work
cd "$work" || exit
# shellcheck source=../../transcript.sh
source "$root/Tests/Scripts/stacks/transcript.sh"

# busybox and this machine's dig stand in for both programs.
for file in /bin/busybox /usr/bin/dig $(ldd /usr/bin/dig | grep -oE '/[^ ]+'); do install -D "$file" "tree$file"; done
ln -s busybox tree/bin/sleep
tar -C tree -c . | docker import -c 'CMD ["/bin/busybox", "httpd", "-f", "-h", "/etc"]' - nginx > /dev/null
docker tag nginx nicolaka/netshoot

step() { check "${2%%$'\n'*}" shows "$@"; }
type_page < <(sed -n '/^    \$ cat/,/^$/{s/^    \$/    node1$/; p}' "$root/README.md")
check "the app answers" get 192.0.2.1:8080/hostname

check "the demo runs" env "WAGGLE_BIN=$waggle" WAGGLE_DEMO_ONCE=1 "$root/fixtures/demo/run"
shown=$(tr -s ' \n' ' ' < "$work/output")
while read -r query && read -r answer; do
    check "it shows $query" grep -F "$query $answer " <<< "$shown"
done < <(sed -n '/^    \$ dig/,/^$/p' "$root/README.md")
