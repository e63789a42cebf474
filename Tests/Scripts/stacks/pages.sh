# shellcheck shell=bash
# Reads the commands of a page, and the output that it shows; `…` stands for any text.

# Whether a text has each of these lines: has_lines TEXT LINE...
has_lines() {
    local line
    for line in "${@:2}"; do
        line=$(sed 's/[][\.*^$]/\\&/g; s/…/.*/g; s/  */ */g' <<< "$line")
        grep -q "^$line *$" <<< "$1" || return
    done
}

# Calls `step NODE COMMAND LINE...` for each command of the page on standard input, and sets `count`.
type_page() {
    mapfile -t lines < <(sed -n 's/^    //p')
    words=() count=0
    for line in "${lines[@]}" 'node1$ '; do
        if [[ $line =~ ^node([1-4])\$\ (.*) ]]; then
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
