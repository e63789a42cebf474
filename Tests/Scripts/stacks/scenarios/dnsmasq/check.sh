# shellcheck shell=bash
# A name server binds 0.0.0.0:53, answers on every node, and asks the task's own resolver for the rest.

load "1 2" dnsmasq
deploy dns
for n in 1 2; do
    for transport in +notcp +tcp; do
        eventually "node$n answers with $transport" prints 192.0.2.77 dig +short +time=1 "$transport" "@192.0.2.$n" printer.home.test
    done
done
eventually "it forwards to the swarm's resolver" prints '^10\.' dig +short +time=1 @192.0.2.1 tasks.dnsmasq
