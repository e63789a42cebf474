#!/usr/bin/python3
"""Runs generated commands on a container of two swarms, and compares what it resolves after each.

usage: compare.py DOCKER-SOCKET WAGGLE-SOCKET SEED...
"""

import concurrent.futures
import random
import socket
import subprocess
import sys
import threading

import dns.message
import dns.rcode
import dns.rrset

OVERLAYS, LOCALS = ["shop", "other"], ["project", "second"]
NAMES = [f"at-{network}" for network in OVERLAYS + LOCALS] + ["www.example.com"]
EDIT = "options attempts:3"
LOOK = f"""
for name in {" ".join(NAMES)}; do nslookup -type=a $name. | busybox grep -q '^Name' && echo $name; done
busybox grep -E '^(nameserver|options attempts)' /etc/resolv.conf; true
"""


def upstream(server):
    while True:
        wire, client = server.recvfrom(4096)
        query = dns.message.from_wire(wire)
        reply = dns.message.make_response(query, recursion_available=True)
        if query.question[0].name.to_text().lower() == "www.example.com.":
            reply.answer.append(dns.rrset.from_text("www.example.com.", 0, "IN", "A", "198.51.100.1"))
        else:
            reply.set_rcode(dns.rcode.NXDOMAIN)
        server.sendto(reply.to_wire(), client)


def both(*words):
    def run(host):
        return subprocess.check_output(["docker", "-H", host, *words], text=True, timeout=120).splitlines()

    with concurrent.futures.ThreadPoolExecutor() as threads:
        return list(threads.map(run, sys.argv[1:3]))


def start(name, network):
    both("run", "-d", "--name", name, "--network", network, "--stop-signal", "KILL", "box:1", "sleep", "999")


def commands(seed):
    """The first network, and what follows; a container always keeps one network."""
    dice = random.Random(seed)
    first = ["bridge", "shop", "project"][seed % 3]
    yield first
    joined = {first}
    # The first seed begins as a proxy does that joins a project, and then as a VPN client.
    planned = ["project", "edit", "other"] if seed == 1 else []
    for step in planned + dice.choices([*OVERLAYS, *LOCALS] * 2 + ["restart", "edit", "edit"], k=9 - len(planned)):
        if step == "restart":
            yield ["restart", "box"]
        elif step == "edit":
            yield ["exec", "box", "sh", "-c", f"echo {EDIT} >> /etc/resolv.conf"]
        elif joined != {step}:
            yield ["network", "disconnect" if step in joined else "connect", step, "box"]
            joined ^= {step}


def is_start_on_bridge(theirs, ours):
    """Docker keeps its resolver after the last network that needs it, and Waggle has the file of a start."""
    return theirs == ["www.example.com", "nameserver 127.0.0.11"] and ours == [theirs[0], "nameserver 192.0.2.254"]


def main():
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(("192.0.2.254", 53))
    threading.Thread(target=upstream, args=[server], daemon=True).start()
    for network in OVERLAYS + LOCALS:
        both("network", "create", *["-d", "overlay", "--attachable"] * (network in OVERLAYS), network)
        start(f"at-{network}", network)
    faults, count = [], 0
    for seed in map(int, sys.argv[3:]):
        first, *rest = commands(seed)
        start("box", first)
        for place, words in enumerate(rest):
            both(*words)
            theirs, ours = both("exec", "box", "sh", "-c", LOOK)
            count += 1
            if theirs != ours and not is_start_on_bridge(theirs, ours):
                faults.append(f"seed {seed}, on {first}, after {rest[: place + 1]}: Docker {theirs}, Waggle {ours}")
                break
        both("rm", "-f", "box")
    print(*faults, f"{count} states compared", sep="\n")
    return bool(faults)


sys.exit(main())
