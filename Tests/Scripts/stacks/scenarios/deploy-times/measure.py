#!/usr/bin/env python3
"""Times three deploys of a project and a crash, under Waggle and Compose, in interleaved rounds: measure.py WAGGLE ENGINE."""

import contextlib
import http.client
import os
import signal
import statistics
import subprocess
import sys
import time

ROUNDS = 5
GOALS = {
    "first deploy, until the port answers": 1.2,
    "a changed service, until its new version answers": 1.2,
    "an unchanged deploy, until the command ends": 1.2,
    "a crash, until the port answers again": 1.0,
}


def answer(address):
    with contextlib.closing(http.client.HTTPConnection(address, 8080, timeout=0.05)) as connection:
        try:
            connection.request("GET", "/version")
            return connection.getresponse().read().decode().strip()
        except (OSError, http.client.HTTPException):
            return None


def deploy(words, version, address=None):
    """The seconds until the version answers at the address, or else until the command ends."""
    start = time.monotonic()
    environment = dict(os.environ, VERSION=version)
    with subprocess.Popen(words, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as command:
        while address and answer(address) != version and not command.poll():
            if time.monotonic() > start + 120:
                command.kill()
                sys.exit(f"version {version} does not answer at {address}")
            time.sleep(0.02)
        answered = time.monotonic()
        output = command.communicate()[0]
    if command.returncode:
        sys.exit(output.decode())
    return (answered if address else time.monotonic()) - start


def crash(docker, name, address):
    """The seconds until the killed web server answers again."""
    container = subprocess.check_output([*docker, "ps", "-qf", f"name={name}.web"], text=True).strip()
    pid = int(subprocess.check_output([*docker, "inspect", "-f", "{{.State.Pid}}", container]))
    start = time.monotonic()
    os.kill(pid, signal.SIGKILL)
    time.sleep(0.05)
    while answer(address) != "2":
        if time.monotonic() > start + 120:
            sys.exit(f"{address} does not answer after a crash")
        time.sleep(0.005)
    return time.monotonic() - start


def one_round(up, down, address, docker, name):
    times = [deploy(up, "1", address), deploy(up, "2", address), deploy(up, "2"), crash(docker, name, address)]
    deploy(down, "2")
    return times


def main():
    waggle, engine = sys.argv[1:]
    ours, theirs = [], []
    for name in (f"shop{number}" for number in range(ROUNDS)):
        compose = ["docker", "-H", engine, "compose", "-p", name]
        remove = ["docker", "stack", "rm", "-d=false", name]
        ours.append(one_round([waggle, "deploy", "-p", name], remove, "192.0.2.1", ["docker"], name))
        theirs.append(one_round([*compose, "up", "--wait"], [*compose, "down"], "192.0.2.2", compose[:3], name))
    worst = 0
    for index, (work, goal) in enumerate(GOALS.items()):
        own, other = (statistics.median(times[index] for times in side) for side in (ours, theirs))
        worst = max(worst, own / other / goal)
        print(f"{work}: {own:.2f} s, Compose {other:.2f} s, {own / other:.2f} x (goal {goal}, median of {ROUNDS})")
    if worst > 1 and os.environ.get("GOALS"):
        sys.exit("a figure is beyond its goal")


if __name__ == "__main__":
    main()
