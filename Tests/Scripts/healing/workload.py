"""A user who keeps changing the swarm, and notes which writes were acknowledged."""

import json
import random
import socket
from typing import Any

from ledger import Ledger
from machines import SERVER, Failure, Lab, Machine
from project import Project
from releases import Releases
from traffic import Talker, create_teller

ECHO = (
    "import socket\ns = socket.socket(type=socket.SOCK_DGRAM)\ns.bind(('', 7))\nwhile True: s.sendto(*s.recvfrom(99))"
)


def stack(name: str, dice: random.Random) -> str:
    """A compose file; the two stacks have different features."""

    def service(replicas: int | None, **more: Any) -> dict[str, Any]:
        deploy: dict[str, Any] = {"mode": "global"} if replicas is None else {"replicas": replicas}
        deploy |= {"restart_policy": {"delay": "1s"}, "update_config": {"parallelism": 2, "failure_action": "continue"}}
        return {
            "image": "box:1",
            "command": ["sh", "-c", SERVER],
            "networks": ["net"],
            "environment": {"VERSION": str(dice.randrange(3))},
            "stop_grace_period": "1s",
            "deploy": deploy | more.pop("deploy", {}),
        } | more

    document: dict[str, Any] = {"version": "3.8", "networks": {"net": {}}}
    if name == "shop":
        job = {"mode": "replicated-job", "labels": {"waggle.schedule": "* * * * *"}}
        document["secrets"] = {"password": {"external": True}}
        document["services"] = {
            "web": service(dice.randint(1, 3), ports=["8080:80"]),
            "db": service(dice.randint(1, 2), secrets=["password"], deploy={"endpoint_mode": "dnsrr"}),
            "job": {"image": "box:1", "command": ["sleep", "1"], "deploy": job},
        }
    else:
        python = ["/usr:/usr:ro", "/lib:/lib:ro", "/lib64:/lib64:ro"]
        document["networks"]["net"] = {"driver_opts": {"encrypted": ""}}
        document["services"] = {
            "agent": service(None, ports=["8081:80"], deploy={"labels": {"waggle.balance": "local"}}),
            "echo": service(1, ports=["8082:7/udp"], command=["/usr/bin/python3", "-c", ECHO], volumes=python),
        }
    return json.dumps(document)


class User:
    """Runs commands whatever faults there are; most of them may fail."""

    def __init__(self, lab: Lab, dice: random.Random) -> None:
        self.lab, self.dice = lab, dice
        # The last machine changes its role, and leaves and joins.
        self.managers, self.extra = lab.machines[:-1], lab.machines[-1]
        self.count = 0
        self.releases = Releases(self.managers[0])
        self.project = Project(self.managers[0])
        self.ledger = Ledger(self.managers[0])
        self.acknowledged: set[str] = set()
        self.removed: set[str] = set()
        # Long connections between the tasks of `wide`, each with its client's task.
        self.streams: list[tuple[str, Talker]] = []
        self.senders = [
            Talker(f"/run/netns/{lab.middle}", (machine.address, 8082), socket.SOCK_DGRAM) for machine in lab.machines
        ]

    def begin(self) -> None:
        """Creates what the later commands need."""
        first = self.managers[0]
        first.docker("secret", "create", "password", "-", given="secret")
        first.docker("network", "create", "-d", "overlay", "--attachable", "common")
        for number in range(80):
            first.docker("network", "create", "-d", "overlay", f"wide{number}")
        create_teller(first, "wide", "--mode=global", *(f"--network=wide{number}" for number in range(80)))
        for name in ("shop", "vault"):
            self.deploy(first, name, check=True)

    def deploy(self, manager: Machine, name: str, check: bool = False) -> None:
        """Creates or updates a stack."""
        words = ["stack", "deploy", "--resolve-image", "never", "-c", "-", name]
        manager.docker(*words, given=stack(name, self.dice), check=check, timeout=30)

    def step(self) -> None:
        """Runs one command through any manager, and one write that can be checked."""
        dice, self.count = self.dice, self.count + 1
        manager, machine = dice.choice(self.managers), dice.choice(self.lab.machines)
        name, service = dice.choice(["shop", "vault"]), dice.choice(["shop_web", "shop_db", "vault_echo"])

        def docker(*words: object, on: Machine = manager, given: str = "") -> bool:
            return bool(on.docker(*words, check=False, timeout=15, given=given).returncode == 0)

        match dice.randrange(20):
            case 0 | 1 | 2:
                self.deploy(manager, name)
            case 3:
                docker("stack", "rm", name)
            case 4:
                docker("service", "scale", "-d", f"{service}={dice.randint(0, 3)}")
            case 5:
                docker("service", "update", "-d", "--no-resolve-image", "--force", service)
            case 6:
                if not docker("network", "create", "-d", "overlay", "--attachable", "spare"):
                    docker("network", "rm", "spare")
            case 7:
                words = ["--name", f"alone-{machine.name}", "--restart", "always", "--network", "common"]
                docker("run", "-d", *words, "box:1", "sh", "-c", SERVER, on=machine)
            case 8:
                docker("rm", "-f", f"alone-{machine.name}", on=machine)
            case 9:
                docker("run", "--rm", "--network", "spare", "box:1", "sleep", "0", on=machine)
            case 10:
                docker("node", "update", "--availability", dice.choice(["drain", "active"]), machine.name)
            case 11 | 12:
                docker("node", dice.choice(["promote", "demote"]), self.extra.name)
            case 13 | 14:
                self.ledger.move(manager, dice)
            case 15 | 16:
                self.releases.deploy(manager)
            case 17 | 18:
                self.project.change(dice)
            case _:
                self.leave_or_join(manager)
        self.ledger.write(manager, f"row-{self.count}")
        config = f"write-{self.count}"
        if docker("config", "create", config, "-", given="1"):
            self.acknowledged.add(config)
        if len(self.acknowledged) > 20:
            old = dice.choice(sorted(self.acknowledged))
            self.acknowledged.remove(old)
            if docker("config", "rm", old):
                self.removed.add(old)

    def leave_or_join(self, manager: Machine) -> None:
        """A node that leaves without its engine keeps exited containers, so this waits for no fault there."""
        if not self.extra.lock.acquire(blocking=False):
            return
        try:
            self.extra.note_scope()
            if self.extra.get("/info")["Swarm"]["LocalNodeState"] == "inactive":
                self.lab.join(self.extra, manager, "worker")
            elif manager.get(f"/nodes/{self.extra.get('/info')['Swarm']['NodeID']}")["Spec"]["Role"] == "worker":
                self.extra.docker("rm", "-f", f"alone-{self.extra.name}", check=False)
                self.extra.docker("swarm", "leave", check=False, timeout=90)
        except Failure:
            # `tidy` finishes it.
            pass
        finally:
            self.extra.lock.release()

    def tidy(self) -> None:
        """Ends the user's own mess: every machine is an active node, and no other one is listed."""
        manager = self.managers[0]
        if self.extra.get("/info")["Swarm"]["LocalNodeState"] == "inactive":
            self.lab.join(self.extra, manager, "worker")
        own = {machine.get("/info")["Swarm"]["NodeID"] for machine in self.lab.machines}
        for node in manager.get("/nodes"):
            if node["ID"] not in own:
                if node["Spec"]["Role"] == "manager":
                    manager.docker("node", "demote", node["ID"])
                manager.docker("node", "rm", "--force", node["ID"])
            elif node["Spec"]["Availability"] != "active":
                manager.docker("node", "update", "--availability", "active", node["ID"])
