#!/usr/bin/env python3
"""Gives three daemons a random sequence of commands; after each, all answers equal those of a plain model.

usage: model.py WAGGLE [SEED [STEPS]]
"""

import random
import socket
import sys
import threading
from dataclasses import dataclass

from lab import CNAME, Node, eventually

seed = int(sys.argv[2]) if len(sys.argv) > 2 else 1
steps = int(sys.argv[3]) if len(sys.argv) > 3 else 120
dice = random.Random(seed)
NAMES, SERVICES, TARGETS = ["one", "two"], ["api", "web"], ["a.example.org", "zz.org"]
ADDRESSES = [f"192.0.2.{last}" for last in (21, 22, 23)]


@dataclass
class Endpoint:
    name: str
    address: str | None
    service: str | None = None
    target: str | None = None
    is_checked: bool = False
    is_drained: bool = False

    def rank(self):
        return (self.is_checked and self.address not in servers, self.is_drained)

    def identity(self):
        return (self.name, self.address, self.service)


nodes = [Node(number) for number in (1, 2, 3)]
added = {node: {} for node in nodes}
in_file = {node: [] for node in nodes}
members = set()
servers = {}


def expected(node, name):
    sources = [
        one for other in (members if node in members else [node]) for one in [*added[other].values(), *in_file[other]]
    ]
    named = [one for one in sources if name in (one.name, one.service)]
    named = [one for one in named if one.address] or named
    best = [one for one in named if one.rank() == min(map(Endpoint.rank, named))]
    return sorted({one.address for one in best}) if best and best[0].address else sorted(one.target for one in best)[:1]


def answered(node, name):
    name = f"{name}.lab.test"
    return node.ask(name, CNAME).values or sorted(node.ask(name).values)


def add(node):
    new = Endpoint(
        dice.choice(NAMES), dice.choice(ADDRESSES), dice.choice([None, *SERVICES]), is_checked=dice.random() < 0.5
    )
    if dice.random() < 0.2:
        new = Endpoint(new.name, None, target=dice.choice(TARGETS))
    chosen = dice.choice([None, None, f"x{node.number}", f"y{node.number}"])
    options = {"name": new.name, "ip": new.address, "service": new.service, "target": new.target, "id": chosen}
    line = " ".join(f"--{key} {value}" for key, value in options.items() if value)
    line += " --check tcp:8080 --check-interval 1" if new.is_checked else ""
    print(f"  {line}")
    own = added[node]
    known = own.get(chosen)
    result = node.attempt(f"endpoint add --network lab.test {line}")
    if known and known.service and new.service and known.service != new.service:
        assert "is not replaced" in result.stderr, result
        return
    assert result.returncode == 0, result
    given = result.stdout.strip()
    twins = [key for key, one in own.items() if one.identity() == new.identity()] if known or not chosen else []
    if known and (known.identity(), known.target, known.is_checked) == (new.identity(), new.target, new.is_checked):
        twins = [key for key in twins if key[0] not in "xy"]
    assert given == chosen or not chosen and (given in twins if twins else given not in own), given
    new.is_drained = any([own.pop(key).is_drained for key in {given, *twins} & own.keys()])
    own[given] = new
    assert {one["id"] for one in node.look("endpoint ls") if one["origin"] == "command"} == own.keys()


def change(verb):
    def step(node):
        if not added[node]:
            return
        key = dice.choice(list(added[node]))
        note = node(f"endpoint {verb} {key}").stderr
        one = added[node].pop(key) if verb == "rm" else added[node][key]
        one.is_drained = verb == "drain"
        if verb == "drain" and one.address:
            name = one.service or one.name
            is_answered = one.address in expected(node, name)
            assert (f"{name} still leads" in note) == is_answered, (note, one, node("records").stdout)

    step.__name__ = verb
    return step


def accept(server):
    try:
        while True:
            server.accept()[0].close()
    except OSError:
        server.close()


def toggle_server(_):
    address = dice.choice(ADDRESSES)
    if address in servers:
        servers.pop(address).shutdown(socket.SHUT_RDWR)
    else:
        servers[address] = socket.create_server((address, 8080))
        threading.Thread(target=accept, args=[servers[address]], daemon=True).start()


def leave_or_join(node):
    if node in members and len(members) > 1:
        node("leave")
        members.remove(node)
    else:
        node(f"join {min(other.address for other in members or [node])}")
        members.add(node)


def reload(node):
    in_file[node] = [Endpoint(name, dice.choice(ADDRESSES), "api") for name in NAMES if dice.random() < 0.3]
    node.settings["endpoints"] = [
        {"network": "lab.test", "name": one.name, "ip": one.address, "service": "api", "id": f"{one.name}{node.number}"}
        for one in in_file[node]
    ]
    node.reload()


def restart(node):
    node.stop()
    node.start()
    # The configuration has opened its port again, so the nodes that once joined it would find it in time.
    if node not in members:
        leave_or_join(node)


def settle():
    # Also where no answer shows it, so that the next note has the same facts as the model.
    for node in nodes:
        failing = {key for key, one in added[node].items() if one.rank()[0]}
        if any(one.is_checked for one in added[node].values()):
            eventually(
                "failing", lambda n=node: {one["id"] for one in n.look("endpoint ls") if one["failing"]}, failing
            )
    for node in nodes:
        for name in NAMES + SERVICES:
            eventually(f"{name} on node{node.number}", lambda n=node, q=name: answered(n, q), expected(node, name))


for node in nodes:
    leave_or_join(node)
moves = (
    [add] * 8 + [change("rm"), change("drain"), change("undrain"), toggle_server] * 2 + [leave_or_join, reload, restart]
)
for number in range(steps):
    move, node = dice.choice(moves), dice.choice(nodes)
    print(f"{number}: {move.__name__} on node{node.number}", flush=True)
    move(node)
    settle()
print(f"seed {seed}: {steps} steps passed")
