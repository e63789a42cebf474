# shellcheck shell=bash
export machines=3
