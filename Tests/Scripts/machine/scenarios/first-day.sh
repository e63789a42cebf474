# shellcheck shell=bash
# A new user types the README's commands up to the first service, reboots, and the service answers.

boot 1
install_package 1
type_readme '/service create/q'
eventually "the service answers" answers 192.0.2.1:8080

restart_machine 1
eventually "the service answers after the reboot" answers 192.0.2.1:8080
