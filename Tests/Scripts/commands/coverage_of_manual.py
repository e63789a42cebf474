"""Compares the rows of bench-commands with the commands and routes of the manual."""

import pathlib
import re

HERE = pathlib.Path(__file__).resolve().parent
REFERENCE = HERE.parents[2] / "docs/reference"

ONCE = "it changes a whole swarm or machine once; the scenario `moving` times a migration"
REPAIR = "it is one write, and is refused unless a fault has happened"
ENDLESS = "it runs until Ctrl-C; bench-names.py measures what it costs"
REASONS = {
    "setup": ONCE,
    "import create": ONCE,
    "restore": ONCE,
    "trial": "it has no input, and its time is the kernel's",
    "reconnect": REPAIR,
    "volume accept": REPAIR,
    "volume unpin": REPAIR,
    "journal recover": "it reads the log as `journal verify` does",
    "queries": ENDLESS,
    "oci-hook": "it makes the requests of `sandbox add` and `endpoint add`",
}

# A route is timed by the command that asks it.
ROUTES = {
    "status": "status",
    "top": "top",
    "sandbox add": "sandboxes",
    "sandbox rm": "sandboxes/NAME",
    "endpoint add": "endpoints",
    "endpoint rm": "endpoints/ID",
    "endpoint drain": "endpoints/ID/drain",
    "endpoint undrain": "endpoints/ID/undrain",
    "endpoint renew": "endpoints/ID/renew",
    "network attach": "networks",
    "network show": "networks/NAME",
    "records": "records",
    "explain": "explain swarm/resolver swarm/zone",
    "flush": "flush",
    "members": "members",
    "forget": "members/NAME",
    "join": "join",
    "join-token": "join-token",
    "leave": "leave",
    "audit": "audit",
    "keys add": "keys",
    "keys use": "keys/FINGERPRINT/use",
    "keys rm": "keys/FINGERPRINT",
    "backup": "swarm/backup",
    "restore": "swarm/restore",
    "doctor": "swarm/doctor",
    "dig": "swarm/query",
    "queries": "swarm/queries",
    "ui": "swarm/overview swarm/problems",
    "plan": "swarm/plans swarm/plans/ID swarm/plans/ID/docker/…",
    "project stop": "swarm/projects",
    "project history": "swarm/projects/history",
    "deploy": "swarm/deploys/defaults swarm/deploys/reset swarm/deploys/take-over swarm/deploys/finish"
    " swarm/deploys/record swarm/rollouts swarm/listeners swarm/origin",
    "jobs": "swarm/jobs",
    "jobs run": "swarm/jobs/run",
    "volume ls": "swarm/volumes",
    "volume accept": "swarm/volumes/accept",
    "volume unpin": "swarm/volumes/unpin",
    "volume default": "swarm/volumes/default",
    "volume move": "swarm/volumes/move",
    "volume export": "swarm/volumes/export",
    "volume import": "swarm/volumes/import",
    "rebalance": "swarm/rebalance",
    "import create": "import/swarm import/settings import/nodes import/services",
    "import save": "swarm/export",
    "setup": "swarm/departure",
    "reconnect": "swarm/reconnect",
}


def faults() -> list[str]:
    """What has neither a row nor a reason."""
    usage = (REFERENCE / "commands.md").read_text().partition("## Usage")[2]
    commands = set(re.findall(r"^waggle ([a-z-]+(?: [a-z][a-z-]*)?)", usage, re.MULTILINE))
    table = (REFERENCE / "api.md").read_text().partition("## Routes")[2].partition("\n## ")[0]
    cells = " ".join(line.split("|")[1] for line in table.splitlines() if line.startswith("|"))
    routes = set(re.findall(r"`(?:[A-Z]+ )?([a-z][^`?\[]*)", cells))
    source = "".join(path.read_text() for path in sorted(HERE.glob("of_*.py")))

    def has_row(command: str) -> bool:
        return bool(re.search(rf'(bench\.command\(\s*f?"|"(what )?waggle ){command}[ ",]', source))

    found = [] if len(commands) > 50 and len(routes) > 50 else ["the manual's lists cannot be read"]
    for command in sorted(commands | ROUTES.keys()):
        if has_row(command) == (command in REASONS):
            found.append(f"waggle {command} needs either a row in {HERE.name}/ or a reason")
    asked = {route for listed in ROUTES.values() for route in listed.split()}
    return found + [
        f"the route {route} is either not in the manual, or has no command" for route in sorted(routes ^ asked)
    ]
