# shellcheck shell=bash disable=SC2034
declare root
current=$waggle
waggle=$root/.build-upgrade/8212e2ad/waggle
machines=5
