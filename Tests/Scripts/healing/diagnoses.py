"""Asks the doctor while faults happen; it may name only causes that were planted."""

import re
import time
from typing import Any

from faults import VICTIMS, Fault
from machines import Failure, Machine

CLOSING = {"partition", "one_way"}
ABSENT = {"restart", "kill", "freeze", "power_cut", "lost_address", "loss", "full_disk"} | CLOSING
KERNEL = {"flush_rules", "delete_link"}
# The faults that can cause a finding, by its check. No fault causes the other checks, such as `mtu` and `forwarding`.
CAUSES = {
    "engine": {"kill_engine", "power_cut", "freeze"},
    "disk": {"full_disk", "slow_disk"},
    "addresses": {"lost_address"},
    "upstreams": {"partition", "lost_address"},
    "firewall": KERNEL,
    # For a moment, a new build is only on the node where it was deployed.
    "images": ABSENT | {"kill_engine"},
    "node": ABSENT | KERNEL | {"kill_engine"},
    "service": ABSENT | KERNEL | {"kill_engine"},
} | dict.fromkeys(("quorum", "swarm", "gossip", "managerPort", "vxlan", "wireguard"), ABSENT)
# These have to be planted on the node that the finding names.
LOCAL = {"engine", "disk", "addresses", "upstreams", "firewall"}
# How long after a fault a node may still list its effects. A closed port has to be seen while it is closed.
AFTERMATH_SECONDS = 35
# A task that has failed again and again has to run for this long.
PROOF_SECONDS = 60


def is_planted(finding: dict[str, str], faults: list[Fault], since: float) -> bool:
    """Whether a fault explains a finding of a doctor that began at `since`."""
    if re.search("gets no packets|cannot connect to", finding["problem"]):
        return any(fault.action.__name__ in CLOSING and fault.was_active(since) for fault in faults)
    # A leader with a slow disk hands over, and a worker has none for that moment.
    if "the swarm has no leader" in finding["problem"] and finding["check"] == "managerPort":
        if any(fault.action.__name__ == "slow_disk" and fault.was_active(since) for fault in faults):
            return True
    # A node syncs its tasks as it starts them, so a few slow syncs keep a container at its gate for 10 s.
    if finding["problem"].endswith("waits for its networks"):
        slow = [fault for fault in faults if fault.action.__name__ == "slow_disk" and fault.was_active(since)]
        if any(fault.machine.name == finding["node"] for fault in slow):
            return True
    aftermath = AFTERMATH_SECONDS + (PROOF_SECONDS if finding["check"] == "service" else 0)
    if ending := re.match(r"(\S+): 1 task keeps ending", finding["problem"]):
        hit = [name for moment, name in VICTIMS if moment >= since - aftermath and name.startswith(f"{ending[1]}.")]
        # One kill does not explain it, but two of the same replica do.
        if len(set(hit)) < len(hit):
            return True
    return any(
        fault.action.__name__ in CAUSES.get(finding["check"], ())
        and fault.was_active(since - aftermath)
        and (finding["check"] not in LOCAL or finding["node"] == fault.machine.name)
        for fault in faults
    )


def consult(machine: Machine, faults: list[Fault], has_left: str) -> list[Any]:
    """Returns the findings of a machine's doctor; `has_left`: the node that the user takes out of the swarm."""
    since = time.monotonic()
    try:
        findings: list[Any] = machine.get("/waggle/v1/swarm/doctor")["findings"]
    except Failure:
        # A fault has struck the machine itself.
        return []
    for finding in findings:
        is_of_user = finding["node"] == has_left and finding["check"] in ("node", "swarm")
        if not is_of_user and not is_planted(finding, faults, since):
            raise Failure(f"at {time.strftime('%T')} the doctor of {machine.name} names an unplanted cause: {finding}")
    return findings
