#!/usr/bin/env python3
"""Measures how soon three nodes heal, and what a node costs at rest.

usage: bench.py EXECUTABLE [rest] [restart] [crash] [cold_start] [lost_exit]

Root only. The lost event is real: a relay before the engine's socket drops its events for a moment.
"""

import asyncio
import itertools
import os
import pathlib
import sys
import threading
import time

sys.dont_write_bytecode = True

from machines import SERVER, Failure, Lab, Machine, laboratory, until

REST_SECONDS = 60


def create(lab: Lab) -> None:
    """Gives each machine a new service with one task and a published port."""
    manager = lab.machines[0]
    for number, machine in enumerate(lab.machines):
        manager.docker("service", "rm", f"on-{machine.name}", check=False)
        words = ["--name", f"on-{machine.name}", "--constraint", f"node.hostname=={machine.name}"]
        words += ["--restart-delay", "0s", "-p", f"{8080 + number}:80", "--network", "shop"]
        manager.docker("service", "create", "-d", "--no-resolve-image", *words, "box:1", "sh", "-c", SERVER)
    until(60, lambda: [task["Status"]["State"] for task in manager.get("/tasks")] == ["running"] * len(lab.machines))
    until(60, lambda: mesh_answers(lab))


def mesh_answers(lab: Lab) -> None:
    """Each machine reaches the task of each one through its own published ports."""
    for machine in lab.machines:
        for number in range(len(lab.machines)):
            machine.fetch("127.0.0.1", 8080 + number, timeout=0.1)


def cold_start(lab: Lab) -> list[float]:
    """For each order, the seconds from the last daemon's `ready` until all tasks run and answer everywhere."""
    times = []
    for order in itertools.permutations(lab.machines):
        # The delay before a slot's restart doubles with each early end of its task.
        create(lab)
        for machine in lab.machines:
            machine.cut_power()
        for machine in lab.machines:
            machine.tell_engine("start")
        for machine in order:
            time.sleep(3)
            machine.start()
        times.append(until(120, lambda: mesh_answers(lab)))
    return times


def restart(lab: Lab) -> list[float]:
    """The seconds from a daemon's `ready` until its port leads to a task that was replaced while it was away."""
    manager, machine, times = lab.machines[0], lab.machines[1], []
    for _ in range(5):
        old = machine.fetch("127.0.0.1", 8080)
        machine.stop()
        manager.docker("service", "update", "-d", "--no-resolve-image", "--force", "on-a")
        until(60, lambda: manager.fetch("127.0.0.1", 8080, timeout=0.2) != old)
        machine.start()
        times.append(until(60, lambda: machine.fetch("127.0.0.1", 8080, timeout=0.1) != old))
    return times


def crash(lab: Lab) -> list[float]:
    """The seconds from a task's crash until its successor answers at the published port of another machine."""
    manager, machine, times = lab.machines[0], lab.machines[1], []
    for _ in range(9):
        # The delay before a slot's restart doubles with each early end of its task.
        create(lab)
        old = manager.fetch("127.0.0.1", 8081)
        machine.kill(machine.tasks().popitem()[1])
        times.append(until(60, lambda: manager.fetch("127.0.0.1", 8081, timeout=0.05) != old, pause=0.01))
    return sorted(times)


class Relay:
    """Passes connections on to an engine's socket, and drops its events while `is_deaf`."""

    def __init__(self, path: pathlib.Path, engine: pathlib.Path) -> None:
        self.engine, self.is_deaf = engine, False
        loop = asyncio.new_event_loop()
        self.server = loop.run_until_complete(asyncio.start_unix_server(self.serve, path))
        threading.Thread(target=loop.run_forever, daemon=True).start()

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Copies both directions of one connection."""
        answers, requests = await asyncio.open_unix_connection(self.engine)
        has_events = False

        async def copy(source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
            nonlocal has_events
            while data := await source.read(1 << 16):
                has_events = has_events or (source is reader and b"/events" in data)
                if not (has_events and self.is_deaf):
                    target.write(data)
            target.close()

        await asyncio.gather(copy(reader, requests), copy(answers, writer), return_exceptions=True)


def lost_exit(lab: Lab) -> list[float]:
    """The seconds until the manager knows of an exit whose event the node did not get."""
    manager, machine, times = lab.machines[0], lab.machines[2], []
    machine.stop()
    relay = Relay(machine.folder / "relay.sock", machine.engine_socket)
    machine.engine_socket = machine.folder / "relay.sock"
    machine.start()
    for _ in range(3):
        until(60, lambda: mesh_answers(lab))
        time.sleep(2)
        task, container = machine.tasks().popitem()
        relay.is_deaf, began = True, time.monotonic()
        machine.kill(container)
        time.sleep(1)
        relay.is_deaf = False
        until(60, lambda: manager.get(f"/tasks/{task}")["Status"]["State"] == "failed", pause=0.2)
        times.append(time.monotonic() - began)
    return times


def rest(lab: Lab) -> list[float]:
    """Each daemon's share of a core in percent, with the programs that it runs."""

    def ticks(machine: Machine) -> int:
        if machine.daemon is None:
            raise Failure(f"{machine.name} has no daemon")
        fields = pathlib.Path(f"/proc/{machine.daemon.pid}/stat").read_text().rpartition(")")[2].split()
        return sum(int(field) for field in fields[11:15])

    time.sleep(10)
    before = [ticks(machine) for machine in lab.machines]
    time.sleep(REST_SECONDS)
    scale = 100 / os.sysconf("SC_CLK_TCK") / REST_SECONDS
    return [(ticks(machine) - old) * scale for machine, old in zip(lab.machines, before)]


def main(waggle: str, chosen: list[str]) -> None:
    """Prints one line for each chosen measurement, or for all."""
    with laboratory(waggle, 3) as lab:
        lab.form(managers=1)
        lab.machines[0].docker("network", "create", "-d", "overlay", "shop")
        create(lab)
        for title, unit, measure in (
            ("at rest: manager, workers", "% of a core", rest),
            ("backends after a restart", "s", restart),
            ("a crashed task serves again", "s", crash),
            ("traffic after a cold start", "s", cold_start),
            ("an exit whose event was lost", "s", lost_exit),
        ):
            if not chosen or measure.__name__ in chosen:
                print(f"{title:30} {', '.join(f'{value:.2f}' for value in measure(lab))} {unit}", flush=True)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2:])
