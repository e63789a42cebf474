# shellcheck shell=bash
# A new user installs the package, types the README's Compose file, and reboots.
declare root work
# shellcheck source=../../stacks/pages.sh
source "$root/Tests/Scripts/stacks/pages.sh"

# busybox and this machine's dig stand in for the tools' image.
for file in /bin/busybox /usr/bin/dig $(ldd /usr/bin/dig | grep -oE '/[^ ]+'); do install -D "$file" "$work/share/tools$file"; done
ln -s busybox "$work/share/tools/bin/sleep"
cp "$root/.build-tools/bin/docker-compose" "$work/share/"

boot 1
install_package 1
check "the machine has Compose and the images" on 1 '
    install -D /mnt/docker-compose /usr/local/lib/docker/cli-plugins/docker-compose
    tar -C /mnt/tools -c . | docker import - nicolaka/netshoot'

shows() {
    local text
    text=$(on 1 "yes | $2" 2>&1) || { echo "$text" && return 1; }
    echo "$text"
    has_lines "$text" "${@:3}"
}
step() { check "${2%%$'\n'*}" shows "$@"; }
type_page < <(sed -n '/^## A Compose file/,/^## /p' "$root/README.md")
check "the swarm is Waggle's" on 1 'waggle status | grep -i manager'
check "the app answers" answers 192.0.2.1:8080

restart_machine 1
eventually "the app answers after the reboot" answers 192.0.2.1:8080
