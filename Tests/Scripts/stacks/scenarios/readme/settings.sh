# shellcheck shell=bash
export machines=2
