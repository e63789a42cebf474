# shellcheck shell=bash
# Types the commands of a page, and looks for the output that it shows.
declare root waggle work
# shellcheck source=pages.sh
source "$root/Tests/Scripts/stacks/pages.sh"
mkdir -p "$work/bin"
ln -s "$waggle" "$work/bin/waggle"

# Runs a command on a node and finds each line of the expected output: shows NODE COMMAND LINE...
shows() {
    local text command=$2
    [[ $command != *WGLTKN-1-…* ]] || command=${command//WGLTKN-1-…/$(waggle_on 1 join-token -q)}
    text=$(at "$1" env "PATH=$work/bin:$PATH" "DOCKER_HOST=unix://$work/$1/waggle.sock" "WAGGLE_SOCKET=$work/$1/waggle.sock" \
        no_proxy='*' timeout 100 bash -c "${command//SWMTKN-1-…/$(docker swarm join-token -q worker 2> /dev/null)}" 2>&1) || { echo "$text"; return 1; }
    echo "$text"
    has_lines "$text" "${@:3}"
}
