# shellcheck shell=bash disable=SC2034
declare root
current=$waggle
waggle=$root/.build-upgrade/dcc4434f/waggle
machines=5
