"""The zone that managers serve to clients outside the swarm."""

import re
from typing import Any

from machines import Failure, Lab, run

NAME = "swarm.example.com"
SERVICES = ("shop_web", "shop_db", "vault_agent", "vault_echo")


def ask(lab: Lab, server: str, name: str, kind: str) -> set[str] | str:
    """The records' values, or the status if that is not NOERROR."""
    words = ["dig", f"@{server}", "+time=2", "+tries=1", "+noall", "+comments", "+answer", kind, name]
    reply = run("nsenter", f"--net=/run/netns/{lab.middle}", *words).stdout
    status: str = re.findall(r"status: (\w+)", reply)[0]
    return set(re.findall(rf"\sIN\s+{kind}\s+(\S+)", reply)) if status == "NOERROR" else status


def check(lab: Lab, services: dict[str, Any]) -> None:
    """Each manager lists all managers, each node, and all nodes for a published port; it denies other services."""
    managers = [machine for machine in lab.machines if machine.get("/info")["Swarm"]["ControlAvailable"]]
    wanted: dict[tuple[str, str], set[str] | str] = {(f"{name}.{NAME}", "A"): "NXDOMAIN" for name in SERVICES}
    wanted[NAME, "NS"] = {f"{machine.name}.node.{NAME}." for machine in managers}
    kind = "AAAA" if lab.family == "ip6" else "A"
    wanted |= {(f"{machine.name}.node.{NAME}", kind): {machine.advertised} for machine in lab.machines}
    for service in services.values():
        if service["Endpoint"].get("Ports"):
            wanted[f"{service['Spec']['Name']}.{NAME}", "A"] = {machine.address for machine in lab.machines}
    for manager in managers:
        for question, answer in wanted.items():
            found = ask(lab, manager.advertised, *question)
            if found != answer:
                raise Failure(f"{manager.name} answers {question} with {found}, not with {answer}")
