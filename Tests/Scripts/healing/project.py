"""A Compose project that `waggle deploy` and `waggle project` change again and again."""

import json
import random

from machines import ROOT, SERVER, Failure, Machine, run


class Project:
    """Each deploy has its number in a variable of the service `site`, which starts after `cache`."""

    def __init__(self, manager: Machine) -> None:
        self.manager, self.count = manager, 0
        self.folder = manager.lab.work / "blog"
        self.folder.mkdir()
        (self.folder / "config.json").write_text(json.dumps({"cliPluginsExtraDirs": [f"{ROOT}/.build-tools/bin"]}))
        self.deploy(waits=True)

    def deploy(self, waits: bool = False) -> None:
        """A deploy that waits repeats the last file and has to succeed; any other has a new number."""
        self.count += not waits
        server = {"image": "box:1", "command": ["sh", "-c", SERVER.replace("$", "$$")], "restart": "always"}
        site = {"environment": {"NUMBER": self.count}, "depends_on": ["cache"], "ports": ["8083:80"], "scale": 2}
        (self.folder / "compose.yaml").write_text(json.dumps({"services": {"cache": server, "site": server | site}}))
        self.type("deploy", *([] if waits else ["--detach"]), waits=waits)

    def change(self, dice: random.Random) -> None:
        """Types any command; only the next deploy that waits has to succeed."""
        others = [
            "project stop",
            "project start",
            "project restart cache",
            "project down -vy",
            "deploy -d --no-deps site",
        ]
        if dice.random() < 0.5:
            self.deploy()
        else:
            self.type(*dice.choice(others).split())

    def type(self, *command: str, waits: bool = False) -> None:
        """Runs `waggle` in the project's folder; unless it waits, it is interrupted after 15 s."""
        words = ["env", "-C", self.folder, f"DOCKER_CONFIG={self.folder}", f"WAGGLE_SOCKET={self.manager.socket}"]
        run(*words, "timeout", "90" if waits else "15", self.manager.lab.waggle, *command, check=waits, timeout=100)

    def check(self) -> None:
        """One more deploy finishes whatever the faults have interrupted."""
        self.deploy(waits=True)
        tasks = self.manager.docker("service", "ps", "-q", "-f", "desired-state=running", "blog_site").stdout.split()
        found = [self.manager.docker("exec", task, "sh", "-c", "echo $NUMBER").stdout.strip() for task in tasks]
        if found != [str(self.count)] * 2:
            raise Failure(f"number {self.count} was deployed, and the tasks have {found}")
