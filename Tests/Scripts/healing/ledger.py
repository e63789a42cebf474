"""A pinned writer with a backup job, whose acknowledged rows have to outlast faults and moves."""

import random

from machines import Failure, Machine, run, until


class Ledger:
    """Writes rows through any manager, and moves their volume between all machines."""

    def __init__(self, manager: Machine) -> None:
        self.rows: set[str] = set()
        self.moves = 0
        create = ["service", "create", "-d", "--no-resolve-image", "--stop-signal=KILL", "--restart-delay=1s"]
        writer = ["--name=ledger", "--label=waggle.volumes=pinned", "--mount=source=ledger,target=/data"]
        manager.docker(*create, *writer, "box:1", "sleep", 99999)
        until(60, lambda: self.write(manager, "first"), pause=0.5)
        job = ["--name=ledger-dump", "--mode=replicated-job", "--label=waggle.schedule=* * * * *"]
        mounts = ["--mount=source=ledger,target=/data,ro", "--mount=source=dumps,target=/dumps"]
        script = "busybox cp /data/rows /dumps/new && busybox mv /dumps/new /dumps/rows || echo > /dumps/empty"
        manager.docker(*create, *job, *mounts, "box:1", "sh", "-c", script)

    def write(self, manager: Machine, row: str) -> bool:
        """Adds a row, and returns whether that was acknowledged."""
        script = f"echo {row} >> /data/rows && echo done"
        if "done" in manager.docker("exec", "ledger.1", "sh", "-c", script, check=False, timeout=5).stdout:
            self.rows.add(row)
        return row in self.rows

    def move(self, manager: Machine, dice: random.Random, timeout: float = 15) -> bool:
        """Tries a move, which the timeout may interrupt."""
        words = ["volume", "move", "--replace", "ledger.1", dice.choice(manager.lab.machines).name]
        result = run(manager.lab.waggle, *words, "--socket", manager.socket, check=False, timeout=timeout)
        self.moves += result.returncode == 0
        return result.returncode == 0

    def check(self, manager: Machine) -> None:
        """The writer has every row, and no backup has seen an empty volume."""
        lost = self.rows - set(manager.docker("exec", "ledger.1", "cat", "/data/rows").stdout.split())
        empty = list(manager.lab.work.glob("*/engine/data/volumes/dumps*/_data/empty"))
        if lost or empty:
            raise Failure(f"the ledger has lost {sorted(lost)}; backups without data: {empty}")

    def finish(self, manager: Machine, dice: random.Random) -> None:
        """Moves the data once more, and waits for a backup with every row."""

        def is_saved() -> bool:
            run(manager.lab.waggle, "jobs", "run", "ledger-dump", "--socket", manager.socket, check=False)
            dumps = manager.lab.work.glob("*/engine/data/volumes/dumps/_data/rows")
            return any(self.rows <= set(dump.read_text().split()) for dump in dumps)

        until(120, lambda: self.move(manager, dice, timeout=60), pause=1)
        until(30, lambda: self.write(manager, "last"), pause=1)
        until(90, is_saved, pause=1)
        self.check(manager)
        print(f"the ledger and its backup have all {len(self.rows)} rows after {self.moves} moves", flush=True)
