# shellcheck shell=bash
export machines=5
