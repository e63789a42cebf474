#!/usr/bin/env python3
"""Measures a worker with many stacks, beside dockerd's own swarm.

usage: growth.py EXECUTABLE [small] [large] [clear] [dockerd] [networks]

A stack has its own network, three services with a task on the worker and three without tasks. Each is also on the network
`proxy`, and has 30 variables and a secret; one publishes a port. Each container has an open connection. Small is 4 stacks,
large is 40. dockerd runs the large one in mode dnsrr and without ports, so that it needs no IPVS.
Clear is the large one with `encrypted=false`, at rest. Root only.
"""

import contextlib
import json
import os
import pathlib
import subprocess
import sys
import time
from collections.abc import Callable

sys.dont_write_bytecode = True

from machines import SERVER, Lab, laboratory, run, socket_in, until
from traffic import Caller, ask, first_space, spaces, virtual_ips

CEILINGS = {"a task is replaced on the other node": 1.0, "a task is replaced here": 1.0, "a minute at rest": 1.0}


class Swarm:
    """A manager and the worker that is measured."""

    def __init__(self, lab: Lab, is_docker: bool = False, is_clear: bool = False) -> None:
        self.manager, self.worker = lab.machines
        self.mode = "dnsrr" if is_docker else "vip"
        for machine in lab.machines if is_docker else []:
            machine.stop()
            machine.socket = machine.engine_socket
        lab.form(managers=1)
        self.options = {"encrypted": "false"} if is_clear else {}
        options = [f"--opt={key}={value}" for key, value in self.options.items()]
        self.manager.docker("network", "create", "-d", "overlay", *options, "--subnet", "10.20.0.0/22", "proxy")
        self.manager.docker("secret", "create", "password", "-", given="secret")

    def create(self, name: str, role: str, replicas: int, networks: tuple[str, ...] = ("proxy",)) -> None:
        """Creates a service on the node with that role."""
        words = (
            f"--name {name} --constraint node.role=={role} --replicas {replicas} --endpoint-mode {self.mode}".split()
        )
        words += ["-d", "--no-resolve-image", "--update-monitor=1s", *(f"--network={each}" for each in networks)]
        # It listens first, since it gets connections as soon as it runs.
        command = 'busybox httpd -p 80; trap "exit 0" TERM; sleep 99999 & wait'
        self.manager.docker("service", "create", *words, "box:1", "sh", "-c", command)

    def deploy(self, number: int) -> None:
        """Creates a stack."""
        services = {
            f"s{place}": {
                "image": "box:1",
                "command": ["sh", "-c", SERVER],
                "networks": ["default", "proxy"],
                "environment": {f"VARIABLE_{each}": f"the value number {each} of {number}" for each in range(30)},
                "secrets": ["password"],
                "ports": [f"{8000 + number}:80"] if place == 0 and self.mode == "vip" else [],
                "deploy": {
                    "replicas": int(place < 3),
                    "endpoint_mode": self.mode,
                    "placement": {"constraints": ["node.role==worker"]},
                },
            }
            for place in range(6)
        }
        networks = {"proxy": {"external": True}, "default": {"driver_opts": self.options}}
        known = {"networks": networks, "secrets": {"password": {"external": True}}}
        text = json.dumps({"version": "3.8", "services": services} | known)
        self.manager.docker(
            "stack", "deploy", "--resolve-image=never", "-c", "-", f"k{number}", given=text, timeout=300
        )

    def replace(self, service: str) -> None:
        """Replaces its tasks one by one."""
        # The end of an update gives the service a new version, which would make the next one out of sequence.
        until(300, lambda: self.manager.get(f"/services/{service}").get("UpdateStatus", {}).get("State") != "updating")
        old = spaces(self.manager, service).keys()
        self.manager.docker("service", "update", "-d", "--no-resolve-image", "--force", service)
        until(300, lambda: len(spaces(self.manager, service).keys() - old) == len(old), pause=0.5)

    def ticks(self) -> int:
        """The CPU time of the worker's daemon, of the programs that it has run, and of its wireguard-go."""
        daemon = self.worker.daemon
        pid = daemon.pid if daemon else int((self.worker.folder / "engine/engine.pid").read_text())
        tunnels = set(run("pgrep", "-x", "wireguard-go", check=False).stdout.split())
        tunnels &= set(run("ip", "netns", "pids", self.worker.space).stdout.split())
        return sum(
            sum(map(int, pathlib.Path(f"/proc/{each}/stat").read_text().rpartition(")")[2].split()[11:15]))
            for each in (pid, *tunnels)
        )

    def cpu(self, work: Callable[[], object], times: int) -> float:
        """Milliseconds for one time, with the seconds in which an ended task keeps its addresses."""
        before = self.ticks()
        for _ in range(times):
            work()
            time.sleep(4)
        return (self.ticks() - before) * 1000 / os.sysconf("SC_CLK_TCK") / times

    def written(self) -> float:
        """The bytes that the worker writes to its state directory for one more service.

        While services are created, it replaces `cluster/swarm` every 15 s, so the measurement takes as long.
        """

        def sizes() -> dict[tuple[str, int], int]:
            files = [*self.worker.state.glob("cluster/*"), self.worker.state / "names.log"]
            return {(path.name, path.stat().st_ino): path.stat().st_size for path in files}

        total, start = 0, time.monotonic()
        for number in range(15):
            before = sizes()
            self.create(f"more{number}", "worker", 0)
            time.sleep(max(0, start + number + 1 - time.monotonic()))
            total += sum(size - before.get(file, 0) for file, size in sizes().items())
        return total / 15

    def lose(self, pairs: list[tuple[str, str]]) -> int:
        """The connections from clients to services that are lost in 10 updates and 5 restarts, beside busy loops."""
        routes = [(first_space(self.manager, a), [(ip, 80) for ip in virtual_ips(self.manager, b)]) for a, b in pairs]
        until(120, lambda: [ask(space, target) for space, targets in routes for target in targets])
        with contextlib.ExitStack() as stack:
            for _ in range(2):
                stack.callback(subprocess.Popen(["sh", "-c", "while :; do :; done"]).kill)
            callers = [Caller(*route) for route in routes]
            for turn in range(10):
                self.replace(pairs[turn % len(pairs)][1])
                if turn % 2 == 0:
                    machine = self.manager if turn % 4 else self.worker
                    machine.stop()
                    machine.start()
                    time.sleep(3)
            lost = [why for caller in callers for why in caller.stop()]
        print(f"  {len(lost)} of {sum(caller.count for caller in callers)} connections lost", *lost[:9], sep="\n    ")
        return len(lost)


def stacks(lab: Lab, size: str) -> dict[str, float]:
    """Fills the worker, and measures it."""
    swarm, count = Swarm(lab, is_docker=size == "dockerd", is_clear=size == "clear"), 4 if size == "small" else 40
    for name, role in (("db", "manager"), ("there", "manager"), ("here", "worker"), ("client", "worker")):
        swarm.create(name, role, 1)
    for number in range(count):
        swarm.deploy(number)
    until(900, lambda: len(spaces(swarm.manager)) == 3 * count + 4, pause=2)
    with contextlib.ExitStack() as sockets:
        server = sockets.enter_context(socket_in(first_space(swarm.manager, "db")))
        server.bind(("", 5432))
        server.listen(999)
        task = swarm.manager.get(f"/tasks/{spaces(swarm.manager, 'db').popitem()[0]}")
        own = task["NetworksAttachments"][0]["Addresses"][0].split("/")[0]
        address = own if size == "dockerd" else virtual_ips(swarm.manager, "db")[0]
        replaced = spaces(swarm.manager, "here") | spaces(swarm.manager, "there")
        for space in set(spaces(swarm.manager).values()) - set(replaced.values()):
            sockets.enter_context(socket_in(space)).connect((address, 5432))
        time.sleep(10)
        figures = {"a minute at rest": swarm.cpu(lambda: time.sleep(56), 2)}
        if size != "clear":
            figures["a task is replaced on the other node"] = swarm.cpu(lambda: swarm.replace("there"), 12)
            figures["a task is replaced here"] = swarm.cpu(lambda: swarm.replace("here"), 12)
        print(*(f"  {what}: {value:.0f} ms of CPU" for what, value in figures.items()), sep="\n", flush=True)
        if size in ("small", "large"):
            figures["bytes"] = swarm.written()
            print(f"  one more service: {figures['bytes']:.0f} bytes written", flush=True)
        if size == "large":
            swarm.create("web", "manager", 4)
            until(60, lambda: len(spaces(swarm.manager, "web")) == 4)
            figures["lost"] = swarm.lose([("client", "web")])
    return figures


def networks(lab: Lab) -> dict[str, float]:
    """Puts both nodes on 200 networks."""
    swarm = Swarm(lab)
    for group in range(5):
        names = tuple(f"n{group}-{number}" for number in range(40))
        for name in names:
            swarm.manager.docker("network", "create", "-d", "overlay", name)
        swarm.create(f"web{group}", "manager", 2, names)
        swarm.create(f"client{group}", "worker", 1, names)
    until(300, lambda: len(spaces(swarm.manager)) == 15, pause=2)
    return {"lost": swarm.lose([(f"client{group}", f"web{group}") for group in range(5)])}


def main(waggle: str, parts: list[str]) -> bool:
    """Returns whether all figures are below their ceilings."""
    found = {}
    for part in parts:
        print(part, flush=True)
        with laboratory(waggle, 2, "networks" if part == "dockerd" else "alone") as lab:
            found[part] = networks(lab) if part == "networks" else stacks(lab, part)
    is_well = not any(figures.get("lost") for figures in found.values())
    limits = [(what, "dockerd", most) for what, most in CEILINGS.items()]
    for what, other, ceiling in [*limits, ("bytes", "small", 2), ("a minute at rest", "clear", 1.3)]:
        if {"large", other} <= found.keys():
            ratio = found["large"][what] / found[other][what]
            print(f"{what}, large over {other}: {ratio:.2f}")
            is_well = is_well and ratio <= ceiling
    return is_well


if __name__ == "__main__":
    PARTS = ["small", "large", "clear", "dockerd", "networks"]
    if len(sys.argv) < 2 or not set(sys.argv[2:]) <= set(PARTS):
        sys.exit(__doc__)
    sys.exit(not main(sys.argv[1], sys.argv[2:] or PARTS))
