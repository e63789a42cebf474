"""Runs checks side by side, each after what it needs, and tries failures among real processes again."""

import dataclasses
import os
import re
import shlex
import subprocess
import time
from collections.abc import Callable

from runner.job import Job
from runner.results import Result
from runner.table import ROOT, Check, Table, with_needs

# With more failures than these, none is tried again.
RETRIES_MAX = 3


def load_of(check: Check) -> float:
    """The share of the machine that a check takes. The table's numbers are for two processors."""
    scaled = check.at_once * min(len(os.sched_getaffinity(0)), 4) // 2
    return 1 if check.at_once == 1 else 1 / int(os.environ.get("JOBS") or scaled)


class Schedule:
    """One run. Each build is made once, with the suites of all `checks`."""

    def __init__(self, table: Table, checks: list[Check], build_options: list[str]) -> None:
        self.table = table
        self.checks = checks
        self.build_options = build_options
        self.results: dict[str, Result] = {}
        # The folder with the products of each build that has ended, quoted for the shell.
        self.folders: dict[str, str] = {}
        self.on_result: Callable[[Check, Result], None] = lambda check, result: None

    def run(self, checks: list[Check]) -> None:
        """Runs checks and their needs. Those marked `idle` share a machine of their own, made of the time left over."""
        waiting = [check for check in with_needs(checks, self.table) if check.name not in self.results]
        jobs: list[Job] = []
        try:
            while waiting or jobs:
                for is_idle in (False, True):
                    ready = [check for check in waiting if self.results.keys() >= set(check.needs)]
                    for check in (check for check in ready if ("idle" in check.flags) == is_idle):
                        beside = [job.check for job in jobs if ("idle" in job.check.flags) == is_idle]
                        if sum(map(load_of, [check, *beside])) > 1.001:
                            break
                        waiting.remove(check)
                        jobs += self.start(check)
                time.sleep(0.1)
                for job in jobs[:]:
                    is_alone = len(jobs) == 1 or job.check.at_once == 1 and "idle" not in job.check.flags
                    if result := job.poll(shows_output=is_alone and not job.check.suite):
                        jobs.remove(job)
                        self.finish(job.check, result)
        finally:
            for job in jobs:
                job.stop()
            for job in jobs:
                job.process.wait()

    def start(self, check: Check) -> list[Job]:
        """Starts a check, unless its result is known without that."""
        if failed := [need for need in check.needs if self.results[need].failures or self.results[need].skips]:
            self.results[check.name] = Result(skips={check.name: f"it needs {failed[0]}, which has not passed"})
            return []
        if "root" in check.flags and subprocess.run(["unshare", "-mn", "true"], capture_output=True).returncode:
            self.finish(check, Result(skips={check.name: "it needs root and namespaces"}))
            return []
        environment = dict(os.environ)
        values = dict(self.folders)
        if check.levels:
            # Daemons would warn that they do not know it.
            environment.pop("WAGGLE_STRICT", None)
        if "{products}" in check.command:
            users = [user for user in self.checks if check.name in user.needs]
            extras = {word for user in users for word in user.details["with"]}
            environment["WAGGLE_SUITE"] = " ".join(sorted({user.suite for user in users})).strip() or "Base"
            environment["WAGGLE_WITH"] = " ".join([*sorted(extras), *os.environ.get("WAGGLE_WITH", "").split()])
            products = "--build-tests" if extras else "--product wagglePackageTests"
            values["products"] = " ".join([products, *self.build_options])
        if all(check.name in user.needs for user in self.checks):
            # Nothing else could use the time that a low priority leaves.
            check = dataclasses.replace(check, flags=[])
        if check.at_once == 1:
            print(f"── {check.name}")
        return [Job(check, values, environment)]

    def finish(self, check: Check, result: Result) -> None:
        """Takes a result, and prints it."""
        for test, why in list(result.skips.items()):
            if os.environ.get("WAGGLE_STRICT") and re.search("not installed|needs? root", why):
                result.failures[test] = result.skips.pop(test)
                result.may_retry = False
        if check.details["bin"] and not result.failures:
            folder = subprocess.check_output([*check.details["bin"], "--show-bin-path"], cwd=ROOT, text=True)
            self.folders[check.name] = shlex.quote(folder.strip())
        if not check.levels:
            result.passed = 0
        for test, why in result.failures.items():
            print(f"✘ {test}: " + why.strip().replace("\n", "\n  "))
        self.results[check.name] = result
        self.on_result(check, result)
        print(f"{'FAILED' if result.failures else 'skip' if result.skips else 'ok':6} {check.name}")

    def retry(self) -> None:
        """Runs each failed test of the checks marked `retry` twice more, alone; it is forgiven if both runs pass."""
        marked = [(check, self.results[check.name]) for check in self.checks if "retry" in check.flags]
        failed = [(check, result, test) for check, result in marked for test in result.failures]
        if len(failed) > RETRIES_MAX or not all(result.may_retry for _, result, _ in failed):
            return
        for check, result, test in failed:
            again = []
            for number in (2, 3):
                alone = dataclasses.replace(check, name=f"{check.name}.{number}", only=f"^{re.escape(test)}(/|$)")
                self.run([alone])
                again.append(self.results.pop(alone.name))
                result.cpu += again[-1].cpu
            good = sum(one.passed > 0 and not one.failures for one in again)
            is_known = test in re.findall(r"(?m)^[^\s|]+", (ROOT / "Tests/unsteady.txt").read_text())
            if good == 2 or good == 1 and is_known and all(one.may_retry for one in again if one.failures):
                why = result.failures.pop(test).partition("\n")[0]
                result.notes.append(f"unsteady: {test} failed {3 - good} of 3: {why}")
                result.passed += 1
                self.on_result(check, result)
