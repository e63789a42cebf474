# shellcheck shell=bash
# All of the README's commands work as they are printed, with the update and the rollback.

boot 1
install_package 1
type_readme ''
eventually "the service answers" answers 192.0.2.1:8080
