# shellcheck shell=bash disable=SC2034
declare root
current=$waggle
waggle=$root/.build-upgrade/7ac1d596/waggle
machines=3
