# shellcheck shell=bash
# Types the commands of a page, and looks for the output that it shows; `…` stands for any text.
declare waggle work
mkdir -p "$work/bin"
ln -s "$waggle" "$work/bin/waggle"

# Runs a command on a node and finds each line of the expected output: shows NODE COMMAND LINE...
shows() {
    local text line
    text=$(at "$1" env "PATH=$work/bin:$PATH" "DOCKER_HOST=unix://$work/$1/waggle.sock" "WAGGLE_SOCKET=$work/$1/waggle.sock" \
        no_proxy='*' timeout 100 bash -c "${2//SWMTKN-1-…/$(docker swarm join-token -q worker 2> /dev/null)}" 2>&1) || { echo "$text"; return 1; }
    echo "$text"
    for line in "${@:3}"; do
        line=$(sed 's/[][\.*^$]/\\&/g; s/…/.*/g; s/  */ */g' <<< "$line")
        grep -q "^$line *$" <<< "$text" || return
    done
}

# Calls `step NODE COMMAND LINE...` for each command of the page on standard input, and sets `count`.
type_page() {
    mapfile -t lines < <(sed -n 's/^    //p')
    words=() count=0
    for line in "${lines[@]}" 'node1$ '; do
        if [[ $line =~ ^node([1-3])\$\ (.*) ]]; then
            next=("${BASH_REMATCH[@]:1}")
            [ "${#words[@]}" -eq 0 ] || step "${words[@]}"
            words=("${next[@]}") count=$((count + 1))
        elif [[ ${words[1]} == *\\ || ${words[1]} == *"<< 'END'"* && ${words[1]} != *$'\nEND' ]]; then
            words[1]+=$'\n'$line
        else
            words+=("$line")
        fi
    done
}
