"""Runs one check in a process, with its output in .build-checks."""

import os
import re
import shlex
import subprocess
import sys
import time

from runner import results
from runner.table import ROOT, Check

# The seconds without output after which a suite counts as hung.
SILENCE_MAX = 900
# Where the kernel shares time between sessions, `nice` counts only within one.
IDLE = ["sh", "-c", '{ echo 19 > /proc/self/autogroup; } 2> /dev/null; exec nice -n 19 "$@"', "sh"]


class Job:
    """A check that runs. `values` replace the names in braces in its command."""

    def __init__(self, check: Check, values: dict[str, str], environment: dict[str, str]) -> None:
        self.check = check
        path = ROOT / ".build-checks" / (check.name.replace("/", "-") + ".log")
        path.parent.mkdir(exist_ok=True)
        self.events = path.with_suffix(".events")
        command = re.sub(r"(?<!\$)\{(\w+)\}", lambda name: values[name[1]], check.command)
        if check.suite:
            self.events.write_text("")
            # The caller's variables, such as WAGGLE_SEEDS, win over the table's.
            environment = dict(word.split("=", 1) for word in shlex.split(command)) | environment
            environment["SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH"] = str(check.at_once)
            options = ["--testing-library", "swift-testing", "--filter", check.only]
            options += ["--event-stream-output-path", str(self.events), "--event-stream-version", "0"]
            options += ["--skip", check.without] if check.without else []
            options += [] if "parallel" in check.flags else ["--no-parallel"]
            command = f"exec {values[check.needs[0]]}/wagglePackageTests.xctest {shlex.join(options)}"
        words = [sys.executable, "-IS", ".ci/runner/reaper.py", *IDLE * ("idle" in check.flags), "bash", "-c", command]
        self.begun = self.last_output = time.monotonic()
        with path.open("w") as log:
            self.process = subprocess.Popen(
                words, cwd=ROOT, env=environment, stdin=subprocess.PIPE, stdout=log, stderr=log, start_new_session=True
            )
        self.log = path.open(errors="replace")
        self.output = ""

    def stop(self) -> None:
        """Asks the check to end, with all that it has started."""
        if self.process.stdin:
            self.process.stdin.close()

    def poll(self, shows_output: bool) -> results.Result | None:
        """The result, once the check has ended."""
        pid, status, usage = os.wait4(self.process.pid, os.WNOHANG)
        now = time.monotonic()
        if text := self.log.read():
            self.last_output = now
            if shows_output:
                for line in (self.output.rpartition("\n")[2] + text).split("\n")[:-1]:
                    print(f"  {line}")
            self.output += text
        elif self.check.suite and now - self.last_output > SILENCE_MAX * (3 if "idle" in self.check.flags else 1):
            self.last_output = now
            print(f"{self.check.name} is stopped, since no test has ended for {SILENCE_MAX} s")
            self.stop()
        if not pid:
            return None
        self.process.returncode = status = os.waitstatus_to_exitcode(status)
        self.stop()
        self.log.close()
        if self.check.suite:
            result = results.of_suite(self.check.name, status, self.output, self.events.read_text(errors="replace"))
        else:
            result = results.of_command(self.check.name, status, self.output)
        if "parallel" in self.check.flags:
            result.test_seconds = {}
        result.notes = re.findall(r"(?m)^figure: (.*)", self.output)
        result.seconds = now - self.begun
        result.cpu = usage.ru_utime + usage.ru_stime
        return result
