# shellcheck shell=bash
# A new user types the README's commands, reboots, and the service answers.
declare root

boot 1
install_package 1
while read -r command; do
    check "$command" on 1 "yes | $command"
done < <(sed -n '/^## A swarm/,/^## /s/^    \(\(waggle\|docker\) [^#]*\).*/\1/p' "$root/README.md")
eventually "the service answers" answers 192.0.2.1:8080

restart_machine 1
eventually "the service answers after the reboot" answers 192.0.2.1:8080
