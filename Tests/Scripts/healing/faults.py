"""What happens to the machines from outside. Each fault lasts for some seconds, and then its cause is gone."""

import contextlib
import math
import random
import re
import signal
import time
from collections.abc import Callable

from machines import DISTANCE, Failure, Lab, Machine, run, until

# A fault that lasts this long has to be on the node's list of problems.
LASTING = 15
TASK_NAME = "com.docker.swarm.task.name"
# When a task was killed, and its replica, such as `web.1`.
VICTIMS: list[tuple[float, str]] = []


class Fault:
    """One fault on one machine."""

    def __init__(self, machine: Machine, dice: random.Random, may_end_daemon: bool = True) -> None:
        self.machine = machine
        self.dice = random.Random(dice.random())
        kinds = [kind for kind in KINDS if may_end_daemon or kind not in (restart, kill, power_cut)]
        self.action: Callable[[Fault], None] = dice.choice(kinds)
        self.seconds = dice.choice([1, 4, 8, LASTING])
        if self.action in (distance, slow_disk):
            # These are conditions that a swarm has to live with, so they last while faults strike other machines.
            self.seconds = dice.choice([LASTING, 2 * LASTING])
        self.other = dice.choice([other for other in machine.lab.machines if other is not machine])
        self.was_listed = False
        self.ended = -math.inf

    def __str__(self) -> str:
        return f"{self.action.__name__} on {self.machine.name} for {self.seconds} s"

    def happen(self) -> None:
        """Plants the fault, waits, and removes its cause."""
        with self.machine.lock:
            self.ended = math.inf
            self.action(self)
            self.ended = time.monotonic()

    def was_active(self, since: float) -> bool:
        """Whether its cause has been there at some time from then until now."""
        return self.ended >= since

    def last(self, problem: str = "", renew: Callable[[], None] = lambda: None) -> None:
        """Waits; `problem` is what the node has to say meanwhile, as a regular expression.

        `renew` plants a fault again that may have ended by itself.
        """

        def is_listed() -> None:
            renew()
            self.check_listed(problem)

        time.sleep(self.seconds)
        if problem and self.seconds >= LASTING:
            until(15, is_listed, pause=1)

    def check_listed(self, problem: str) -> None:
        """The status, `docker info` and the metrics all show the problem."""
        status = self.machine.get("/waggle/v1/status")
        if status["cluster"]["state"] == "inactive":
            return
        metrics = self.machine.fetch("127.0.0.1", 9353, "/metrics", timeout=10)
        for place, texts in (("status", status["problems"]), ("info", self.machine.get("/info")["Warnings"] or [])):
            if not any(re.search(problem, text) for text in texts):
                raise Failure(f"{self}: {place} lacks '{problem}': {texts}")
        if re.search("^waggle_problems 0", metrics, re.MULTILINE):
            raise Failure(f"{self}: the metrics count no problem")
        self.was_listed = True

    def drop(self, *rules: str, problem: str = "") -> None:
        """Lets the switch drop some packets, where no change of the machine's firewall reaches."""
        nft = ["nsenter", f"--net=/run/netns/{self.machine.lab.middle}", "nft"]
        table = f"bridge fault_{self.machine.name}"
        chain = "type filter hook forward priority 0; " + "".join(f"{rule} drop; " for rule in rules)
        run(*nft, f"table {table} {{ chain forward {{ {chain} }}; }}")
        try:
            self.last(problem)
        finally:
            run(*nft, f"delete table {table}")


def restart(fault: Fault) -> None:
    """Waggle is stopped, as for an upgrade."""
    fault.machine.stop()
    fault.last()
    fault.machine.start()


def kill(fault: Fault) -> None:
    """Waggle is killed."""
    fault.machine.stop(signal.SIGKILL)
    fault.last()
    fault.machine.start()


def freeze(fault: Fault) -> None:
    """Waggle hangs."""
    daemon = fault.machine.daemon
    assert daemon is not None
    daemon.send_signal(signal.SIGSTOP)
    fault.last()
    daemon.send_signal(signal.SIGCONT)


def kill_engine(fault: Fault) -> None:
    """dockerd is killed."""
    fault.machine.tell_engine("kill")
    fault.last("cannot run tasks|runs no tasks")
    fault.machine.boot()


def power_cut(fault: Fault) -> None:
    """The machine reboots, and its two daemons start in either order."""
    fault.machine.cut_power()
    fault.last()
    if fault.dice.random() < 0.5:
        fault.machine.start()
    fault.machine.boot()


def partition(fault: Fault) -> None:
    """The machine and all others do not reach each other."""
    address = fault.machine.advertised
    fault.drop(
        f"{fault.machine.lab.family} saddr {address}",
        f"{fault.machine.lab.family} daddr {address}",
        problem="gossip: no other member|swarm: |quorum",
    )


def one_way(fault: Fault) -> None:
    """One other machine gets nothing from this one."""
    fault.drop(
        f"{fault.machine.lab.family} saddr {fault.machine.advertised} {fault.machine.lab.family} daddr {fault.other.advertised}"
    )


def loss(fault: Fault) -> None:
    """A fifth of the machine's packets are lost."""
    fault.drop(f"{fault.machine.lab.family} saddr {fault.machine.advertised} numgen random mod 5 0")


def distance(fault: Fault) -> None:
    """The machine's link has delay and loss, within what the manual allows between managers."""
    # Two distant machines add up to a round trip of 400 ms, or to 300 ms with 5 % loss.
    condition = fault.dice.choice([(100, 20, 0), (75, 15, 2.5)])
    lab = fault.machine.lab
    words = ["nsenter", f"--net=/run/netns/{lab.middle}", "env", f"DELAY_DIR={lab.work}/delay"]
    words += [str(DISTANCE / "delay.sh"), fault.machine.name * 2]
    run(*words, *condition)
    try:
        fault.last()
    finally:
        run(*words, "off")


def allow_slow_disks(lab: Lab) -> None:
    """Starts the daemons again, with a library that `slow_disk` controls."""
    run("clang", "-shared", "-fPIC", "-o", lab.work / "slow.so", DISTANCE / "slow.c")
    for machine in lab.machines:
        machine.stop()
        machine.environment = {"LD_PRELOAD": str(lab.work / "slow.so"), "SLOW_FILE": str(machine.folder / "slow")}
        machine.start()


def slow_disk(fault: Fault) -> None:
    """Each sync of the daemon takes 3 s."""
    switch = fault.machine.folder / "slow"
    switch.touch()
    fault.last()
    switch.unlink()


def lost_address(fault: Fault) -> None:
    """The machine has no address for a while."""
    block = fault.machine.block
    # A node that has just started may not have seen it yet.
    time.sleep(2)
    fault.machine.ip("address", "delete", block, "dev", "eth0")
    fault.last(f"no longer has the address {fault.machine.advertised}")
    fault.machine.ip("address", "add", block, "dev", "eth0")


def flush_rules(fault: Fault) -> None:
    """Another program empties the firewall."""
    fault.machine.inside("nft", "flush", "ruleset")


def delete_link(fault: Fault) -> None:
    """Another program deletes an interface."""
    if links := fault.machine.links():
        fault.machine.ip("link", "delete", fault.dice.choice(sorted(links)), check=False)


def choose_victim(fault: Fault) -> tuple[str, str] | None:
    """The container and the name of one of the machine's tasks."""
    running = fault.machine.get("/containers/json", of_engine=True)
    tasks = sorted((item["Id"], item["Labels"][TASK_NAME]) for item in running if TASK_NAME in item["Labels"])
    return fault.dice.choice(tasks) if tasks else None


def kill_task(fault: Fault) -> None:
    """The container of a task is killed."""
    if victim := choose_victim(fault):
        container, name = victim
        VICTIMS.append((time.monotonic(), name.rpartition(".")[0]))
        fault.machine.kill(container)


def restart_task(fault: Fault) -> None:
    """The container of a task is restarted at the engine."""
    if victim := choose_victim(fault):
        run("docker", "-H", f"unix://{fault.machine.engine_socket}", "restart", "-t", "0", victim[0], check=False)


def full_disk(fault: Fault) -> None:
    """The state directory's disk is full."""
    filler = fault.machine.state / "filler"

    def fill() -> None:
        with contextlib.suppress(OSError), open(filler, "ab", buffering=0) as file:
            while True:
                file.write(bytes(1 << 20))

    fill()
    # A manager that is demoted removes its log, which frees space.
    fault.last("disk", renew=fill)
    filler.unlink()


KINDS = [restart, kill, freeze, kill_engine, power_cut, partition, one_way, loss, lost_address]
KINDS += [flush_rules, delete_link, kill_task, restart_task, full_disk, distance, slow_disk]
