# shellcheck shell=bash
export machines=4
