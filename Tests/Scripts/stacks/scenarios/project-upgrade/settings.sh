# shellcheck shell=bash disable=SC2034
declare root
current=$waggle
waggle=$root/.build-upgrade/333620a1/waggle
machines=3
