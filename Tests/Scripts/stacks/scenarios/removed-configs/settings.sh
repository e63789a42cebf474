# shellcheck shell=bash
export machines=1
