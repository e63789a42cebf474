#!/usr/bin/env python3
"""Times three deploys of a project by Waggle and by Compose, in interleaved rounds: measure.py WAGGLE ENGINE."""

import contextlib
import http.client
import os
import statistics
import subprocess
import sys
import time

GOAL = 1.2
ROUNDS = 5
WORK = [
    "first deploy, until the port answers",
    "a changed service, until its new version answers",
    "an unchanged deploy, until the command ends",
]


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


def one_round(up, down, address):
    times = [deploy(up, "1", address), deploy(up, "2", address), deploy(up, "2")]
    deploy(down, "2")
    return times


def main():
    waggle, engine = sys.argv[1:]
    ours, theirs = [], []
    for name in (f"shop{number}" for number in range(ROUNDS)):
        compose = ["docker", "-H", engine, "compose", "-p", name]
        ours.append(one_round([waggle, "deploy", "-p", name], ["docker", "stack", "rm", "-d=false", name], "192.0.2.1"))
        theirs.append(one_round([*compose, "up", "--wait"], [*compose, "down"], "192.0.2.2"))
    worst = 0
    for index, work in enumerate(WORK):
        own, other = (statistics.median(times[index] for times in side) for side in (ours, theirs))
        worst = max(worst, own / other)
        print(f"{work}: {own:.2f} s, Compose {other:.2f} s, {own / other:.2f} x (goal {GOAL}, median of {ROUNDS})")
    if worst > GOAL and os.environ.get("GOALS"):
        sys.exit("a deploy took too long")


if __name__ == "__main__":
    main()
