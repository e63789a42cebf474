#!/usr/bin/python3
"""Gives two nodes the same generated iptables rules, and compares which of their ports answer.

usage: compare.py SEED...        Waggle is at 192.0.2.1, Docker at 192.0.2.2
       compare.py --knock FILE   fails if Waggle's mesh answers a packet before the file exists

NODE_SHELL is the command that runs a script on the node {}; by default it enters that node's namespace.
"""

import itertools
import os
import pathlib
import random
import select
import socket
import subprocess
import sys
import time

SOURCES = ["192.0.2.254", "192.0.2.200"]
PORTS = [3000, 3001, 3002]
SHELL = os.environ.get("NODE_SHELL", "nsenter --net=/run/netns/node{} sh")
# A kernel answers at once; an emulated one needs more time.
SECONDS = float(os.environ.get("PROBE_SECONDS", "0.15"))


def begin(source, node, port, own_port=0):
    client = socket.socket()
    client.setblocking(False)
    client.bind((source, own_port))
    client.connect_ex((f"192.0.2.{node}", port))
    return client


def open_ports():
    """For each node, the sources and ports that connect."""
    clients = {key: begin(*key) for key in itertools.product(SOURCES, [1, 2], PORTS)}
    # A dropped packet causes no event to wait for.
    time.sleep(SECONDS)
    ready = select.select([], clients.values(), [], 0)[1]
    found = {1: set(), 2: set()}
    for (source, node, port), client in clients.items():
        with client:
            if client in ready and not client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
                found[node].add((source, port))
    return found


def rule(dice, targets):
    matches = [
        dice.choice(["", "", "! "]) + f"-s {dice.choice(SOURCES)}",
        "-d 172.16.0.0/12",
        f"-p tcp --dport {dice.choice([80, 81, *PORTS])}",
        f"-m conntrack --ctstate DNAT --ctorigdstport {dice.choice(PORTS)}",
        "-m conntrack --ctstate NEW",
    ]
    return " ".join(dice.sample(matches, dice.choice([0, 1, 1, 1, 2, 2]))) + f" -j {dice.choice(targets)}"


def iptables(lines):
    script = "set -e\n" + "".join(f"iptables -w {line}\n" for line in lines)
    for node in (1, 2):
        subprocess.run(SHELL.format(node).split(), input=script, text=True, check=True, timeout=300)


def compare(seed, counts):
    dice = random.Random(seed)
    done, undo = [], []
    iptables(["-N mine"])
    for _ in range(6):
        chain = dice.choice(["DOCKER-USER"] * 4 + ["mine", "mine", "FORWARD", "FORWARD"])
        targets = ["DROP", "DROP", "REJECT", "ACCEPT"] + ["RETURN"] * (chain != "FORWARD")
        text = rule(dice, targets + ["mine"] * 2 * (chain == "DOCKER-USER"))
        place = dice.choice([f"-A {chain}", f"-I {chain}"] + ["-I FORWARD 2"] * (chain == "FORWARD"))
        done.append(f"{place} {text}")
        undo.append(f"-D {chain} {text}")
        # No pause follows: a rule holds from its first packet on.
        iptables(done[-1:])
        found = open_ports()
        if found[1] != found[2]:
            sys.exit(f"seed {seed}: after {done}, Waggle has {sorted(found[1])} open and Docker {sorted(found[2])}")
        counts["open"] += len(found[1])
        counts["closed"] += len(SOURCES) * len(PORTS) - len(found[1])
    iptables([*undo, "-X mine"])


def knock(end):
    """A refusal has passed the firewall too."""
    count, limit = 0, time.monotonic() + 600
    while not end.exists() and time.monotonic() < limit:
        # From the port of an earlier connection that the rules allowed, a packet would not be new.
        with begin(SOURCES[0], 1, 3002, 10_000 + count % 20_000) as client:
            count += 1
            if select.select([], [client], [], 0.002)[1]:
                answer = os.strerror(client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR))
                sys.exit(f"packet {count} from port {client.getsockname()[1]} got an answer: {answer}")
    print(f"{count} packets without an answer")


def main():
    if sys.argv[1] == "--knock":
        return knock(pathlib.Path(sys.argv[2]))
    counts = {"open": 0, "closed": 0}
    # Older dockerd ends its chain with this rule, behind which nothing counts.
    iptables(["-F DOCKER-USER"])
    for seed in sys.argv[1:]:
        compare(int(seed), counts)
    print(counts)
    assert all(counts.values()), "the rules show nothing"


main()
