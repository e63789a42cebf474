"""A service whose local builds are deployed, replaced and pruned on any machine."""

from machines import Failure, Machine, run


class Releases:
    """Each build has its number in a file, and the deploy of it has the same number in a label."""

    def __init__(self, manager: Machine) -> None:
        self.count = 0
        self.build(manager)
        options = ["--name=release", "--label=number=1", "--replicas=2", "--stop-signal=KILL", "--restart-delay=1s"]
        options += ["--update-failure-action=continue", "--update-monitor=1s"]
        manager.docker("service", "create", "-d", "--no-resolve-image", *options, "release", "sleep", 99999)

    def build(self, machine: Machine) -> bool:
        """Builds the next image, and returns whether that has worked."""
        self.count += 1
        folder = machine.lab.work / "release"
        folder.mkdir(exist_ok=True)
        (folder / "number").write_text(str(self.count))
        (folder / "Dockerfile").write_text("FROM box:1\nLABEL release=yes\nCOPY number /\n")
        words = ["docker", "-H", f"unix://{machine.socket}", "build", "-q", "--force-rm", "-t", "release", folder]
        return run("env", "DOCKER_BUILDKIT=0", *words, check=False, timeout=20).returncode == 0

    def deploy(self, manager: Machine) -> None:
        """Deploys a new build, and at once builds another one and prunes everywhere."""
        # A manager without its engine would keep the earlier build, and say so.
        if not manager.lock.acquire(blocking=False):
            return
        try:
            if self.build(manager):
                words = ["--no-resolve-image", "--force", f"--label-add=number={self.count}", "release"]
                manager.docker("service", "update", "-d", *words, check=False, timeout=15)
                self.build(manager)
        finally:
            manager.lock.release()
        for machine in manager.lab.machines:
            machine.docker("image", "prune", "-af", "--filter=label=release", check=False, timeout=5)

    def check(self, manager: Machine) -> None:
        """Each task answers from the build that was deployed last."""
        wanted = manager.get("/services/release")["Spec"]["Labels"]["number"]
        found = [manager.docker("exec", f"release.{slot}", "cat", "/number").stdout for slot in (1, 2)]
        if found != [wanted, wanted]:
            raise Failure(f"build {wanted} was deployed, and the tasks have {found}")
