"""Services that stay short: every manager has to name each with its cause, and none once it is repaired."""

import signal

from machines import SERVER, Failure, Machine, until

# By name: what breaks the service, the words of its problem, and what repairs it.
BROKEN = {
    "crashing": (["--env=BAD=1", "box:1"], "non-zero exit", "--env-rm=BAD"),
    "imageless": (["127.0.0.1:1/nosuch:1"], "cannot start", "--image=box:1"),
    "homeless": (["--constraint=node.labels.nosuch==1", "box:1"], "waits", "--constraint-rm=node.labels.nosuch==1"),
}
PATIENCE_SECONDS = 60
# For an election, and for the runs of the doctor.
SLACK_SECONDS = 30


def expect_listed(managers: list[Machine], wanted: dict[str, str]) -> None:
    """Raises `Failure` unless each manager lists these broken services with these words, and no other."""
    for manager in managers:
        findings = manager.get("/waggle/v1/swarm/doctor")["findings"]
        found = {name: one["problem"] for one in findings if one["check"] == "service" for name in one["services"]}
        if found.keys() & BROKEN != set(wanted) or any(words not in found[name] for name, words in wanted.items()):
            raise Failure(f"the doctor of {manager.name} lists {found}, and should list {wanted}")


def check(managers: list[Machine]) -> None:
    """Breaks services, kills the leader, and repairs them."""
    docker, quietly = managers[0].docker, ("--detach", "--no-resolve-image")
    for name, (flags, _, _) in BROKEN.items():
        command = ("sh", "-c", f'[ -z "$BAD" ] || exit 1; {SERVER}')
        docker("service", "create", "--name", name, *quietly, "--restart-delay=1s", *flags, *command)
    # The machine that changes its role may lead too.
    nodes = managers[0].get("/nodes")
    (name,) = (node["Description"]["Hostname"] for node in nodes if node.get("ManagerStatus", {}).get("Leader"))
    (leader,) = (machine for machine in managers[0].lab.machines if machine.name == name)
    leader.stop(signal.SIGKILL)
    leader.start()
    wanted = {name: words for name, (_, words, _) in BROKEN.items()}
    listed = until(PATIENCE_SECONDS + SLACK_SECONDS, lambda: expect_listed(managers, wanted), pause=2)
    for name, (_, _, repair) in BROKEN.items():
        docker("service", "update", *quietly, repair, name)
    ended = until(PATIENCE_SECONDS, lambda: expect_listed(managers, {}), pause=2)
    docker("service", "rm", *BROKEN)
    print(f"short services were listed after {listed:.0f} s, and no longer {ended:.0f} s after their repair")
