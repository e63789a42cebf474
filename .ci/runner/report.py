"""Prints the end of a run: its costs, its failures, and the count."""

import os
import pathlib
import time

from runner.results import Result
from runner.table import ROOT

TIMES_HEADER = (
    "# Each check's seconds of CPU and of the clock on two cores; docs/internals/testing.md has the method.\n"
)


def keep_times(results: dict[str, Result]) -> None:
    """Writes .build-checks/times.txt: .ci/times.txt with the times of the checks that have passed in this folder."""
    file = ROOT / ".build-checks/times.txt"
    known = [path.read_text() for path in (ROOT / ".ci/times.txt", file) if path.exists()]
    rows = {line.split(maxsplit=2)[2]: line for text in known for line in text.splitlines()[1:]}
    for name, result in results.items():
        if not result.failures and not result.skips:
            rows[name] = f"{result.cpu:6.0f} {result.seconds:6.0f}  {name}"
    file.parent.mkdir(exist_ok=True)
    file.write_text(TIMES_HEADER + "".join(f"{rows[name]}\n" for name in sorted(rows)))


def machine_cpu() -> float:
    """The seconds that all processors have worked since the boot."""
    user, nice, system, _, _, hard, soft = map(int, pathlib.Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + hard + soft) / os.sysconf("SC_CLK_TCK")


class Report:
    """Measures a run from its creation on."""

    def __init__(self) -> None:
        self.begun = time.monotonic()
        self.cpu = machine_cpu()

    def close(self, results: dict[str, Result]) -> int:
        """Prints the report, and returns the exit status."""
        keep_times(results)
        tests = [(seconds, test) for result in results.values() for test, seconds in result.test_seconds.items()]
        if tests:
            print("── the slowest tests", *(f"{s:8.1f} s  {test}" for s, test in sorted(tests)[:-11:-1]), sep="\n")
        print("── seconds of CPU, with daemons and engines, and of the clock")
        for name, result in sorted(results.items(), key=lambda item: -item[1].cpu):
            if result.cpu >= 1:
                print(f"{result.cpu:8.0f} {result.seconds:6.0f}  {name}")
        cpu = sum(result.cpu for result in results.values())
        share = cpu / max(machine_cpu() - self.cpu, cpu, 0.01)
        print(f"{cpu:8.0f} {time.monotonic() - self.begun:6.0f}  in all, {share:.0%} of the machine's CPU time")
        notes = [note for result in results.values() for note in result.notes]
        skips = [f"skipped: {test}: {why}" for result in results.values() for test, why in result.skips.items()]
        failures = [f"failed: {test}: {why}" for result in results.values() for test, why in result.failures.items()]
        for text in notes + skips + failures:
            print(text.partition("\n")[0])
        passed = sum(result.passed for result in results.values())
        print(f"{passed} passed, {len(failures)} failed, {len(skips)} skipped")
        return 1 if failures else 0
