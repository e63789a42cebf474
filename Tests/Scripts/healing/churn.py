#!/usr/bin/env python3
"""Three managers and a worker, with real daemons and containers, meet mixed faults while a user changes the swarm.

usage: churn.py EXECUTABLE MINUTES [SEED]

In each round 5 to 7 faults begin within 35 s. A fault that lasts has to be on its node's list of problems. Two minutes
after the last one, everything in checks.py has to hold. At the end all machines leave, and nothing may be left.
The daemons' memory has to level off. In a run of an hour or more, one manager's daemon is never ended.
Among the faults are links with delay and loss, slow disks and paused daemons.
Long TCP connections on 80 networks and UDP senders go on all the time, and a pinned volume is written and moved.
Local builds are deployed and pruned, a job runs each minute, and the managers serve a zone.
A Compose project is changed by `waggle deploy`.
Meanwhile the doctor runs again and again, and may name no cause that was not planted. After the last round it
has to name services that were broken on purpose, until they are repaired.
The seed chooses the faults and the commands, and an odd one IPv6 between the nodes; the timing is the machine's.
Root only.
With HOLD=1 the machines stay after a failure.
"""

import concurrent.futures
import itertools
import os
import random
import sys
import time

sys.dont_write_bytecode = True

import checks
import diagnoses
import shortfalls
import zone
from faults import Fault, allow_slow_disks
from machines import TASK, Failure, Lab, Machine, laboratory, until
from workload import User

ROUND_SECONDS = 35
HEALING_SECONDS = 120
# In a shorter run, a daemon may not have had each of its roles.
LONG_MINUTES = 60


def one_round(lab: Lab, user: User, dice: random.Random, lasting: Machine | None) -> list[Fault]:
    """Runs the user's commands until the last fault is over. No fault ends the daemon of `lasting`."""
    victims = dice.choices(lab.machines, k=dice.randint(5, 7))
    faults = [Fault(victim, dice, may_end_daemon=victim is not lasting) for victim in victims]
    delays = sorted(dice.uniform(0, ROUND_SECONDS) for _ in faults)

    def strike(fault: Fault, delay: float) -> None:
        time.sleep(delay)
        print(f"  {time.strftime('%T')} {fault}", flush=True)
        fault.happen()

    def consult() -> None:
        found = []
        for machine in itertools.cycle(lab.machines):
            if all(future.done() for future in running):
                break
            found.append(diagnoses.consult(machine, faults, user.extra.name))
            time.sleep(0.5)
        print(f"  {len(found)} runs of the doctor had {sum(map(len, found))} findings, all planted", flush=True)

    with concurrent.futures.ThreadPoolExecutor(len(faults) + 1) as threads:
        running = [threads.submit(strike, fault, delay) for fault, delay in zip(faults, delays)]
        doctor = threads.submit(consult)
        while not all(future.done() for future in running):
            user.step()
            time.sleep(1)
        for future in [*running, doctor]:
            future.result()
    return faults


def heal(lab: Lab, user: User) -> float:
    """Waits until the swarm is right, and returns the seconds."""
    began = time.monotonic()

    def is_right() -> None:
        try:
            user.tidy()
            checks.everything(lab, user)
        except Failure as failure:
            if time.monotonic() - began > HEALING_SECONDS / 4:
                print(f"  {time.strftime('%T')} still wrong: {failure}", flush=True)
            raise

    return until(HEALING_SECONDS, is_right, pause=2)


def change_roles(lab: Lab, user: User) -> None:
    """Takes one daemon through every role a few times, since the faults' restarts hide what it leaks."""
    manager, extra = user.managers[0], user.extra

    def has_role(role: str) -> bool:
        node = manager.get(f"/nodes/{extra.get('/info')['Swarm']['NodeID']}")
        return node.get("ManagerStatus", {}).get("Reachability") == ("reachable" if role == "manager" else None)

    for _ in range(3):
        for command, role in (("promote", "manager"), ("demote", "worker")):
            manager.docker("node", command, extra.name)
            until(60, lambda: has_role(role), pause=0.5)
        extra.note_scope()
        extra.docker("rm", "-f", f"alone-{extra.name}", check=False)
        until(30, lambda: extra.docker("swarm", "leave", timeout=120), pause=1)
        heal(lab, user)


def leave(lab: Lab) -> None:
    """Takes every machine out of the swarm, the managers last."""
    for machine in reversed(lab.machines):
        machine.note_scope()
        # The user's own containers stay when a node leaves.
        for container in machine.docker("ps", "-aq", "--no-trunc").stdout.split():
            if TASK not in machine.get(f"/containers/{container}/json")["Config"]["Labels"]:
                machine.docker("rm", "-f", container)
    for machine in reversed(lab.machines):
        log = machine.folder / "log"
        known = log.stat().st_size
        machine.docker("swarm", "leave", "--force", timeout=120)
        said = log.read_bytes()[known:]
        checks.require(b"place among the managers is taken" not in said, f"{machine.name} logs {said!r} as it leaves")


def main(waggle: str, minutes: float, seed: int) -> None:
    """Runs rounds for so many minutes."""
    print(f"seed {seed}", flush=True)
    dice = random.Random(seed)
    os.environ["WAGGLE_DNS_EXTERNAL_ZONE"] = zone.NAME
    with laboratory(waggle, 4, family=["ip", "ip6"][seed % 2]) as lab:
        allow_slow_disks(lab)
        for machine in lab.machines:
            machine.get("/info")
        before = [checks.descriptors(machine) for machine in lab.machines]
        lab.form(managers=3)
        user = User(lab, random.Random(dice.random()))
        user.begin()
        heal(lab, user)
        end, faults, times, memory = time.monotonic() + 60 * minutes, [], [], []
        # A restart would hide a slow leak.
        lasting = user.managers[0] if minutes >= LONG_MINUTES else None
        while time.monotonic() < end:
            faults += one_round(lab, user, dice, lasting)
            times.append(heal(lab, user))
            memory.append([checks.megabytes(machine) for machine in lab.machines])
            print(f"round {len(times)} is right after {times[-1]:.0f} s; the daemons have {memory[-1]} MB", flush=True)
        # In fewer rounds, the swarm is still filling.
        if len(memory) >= 12:
            checks.memory_levels_off(lab, memory, has_had_all_roles=minutes >= LONG_MINUTES)
        shortfalls.check(user.managers)
        heal(lab, user)
        change_roles(lab, user)
        user.ledger.finish(lab.machines[0], dice)
        for _, stream in user.streams:
            stream.end.set()
        leave(lab)
        for machine, descriptors in zip(lab.machines, before):
            until(40, lambda: checks.nothing_left(machine, descriptors), pause=1)
            machine.stop()
        listed = sum(fault.was_listed for fault in faults)
        print(
            f"passed: {len(times)} rounds, {len(faults)} faults of which {listed} were looked for in the list of "
            f"problems, {user.count} commands; right again after at most {max(times, default=0):.0f} s"
        )


if __name__ == "__main__":
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    main(sys.argv[1], float(sys.argv[2]), int(sys.argv[3]) if len(sys.argv) == 4 else random.randrange(1 << 20))
