"""Runs the built test program and reads what its tests did from the event stream that it writes.

Swift Testing writes one JSON record a line; the text on its standard output is for people and is not read,
but for lines that begin with "figure: ".
"""

import dataclasses
import json
import os
import re
import signal
import subprocess
import tempfile
import time

# A test marks with this what no repetition forgives (Sources/Testing/Harness/Promise.swift).
PROMISE = "broken promise: "
# Seconds without any event after which a run is taken for one that hangs.
SILENCE_MAX = 900
# Where the kernel shares time between sessions, `nice` counts only within one.
IDLE = ["sh", "-c", 'echo 19 > /proc/self/autogroup; exec nice -n 19 "$@"', "sh"]


@dataclasses.dataclass
class Test:
    """One test function with all its cases."""

    name: str
    title: str
    begun: float = 0.0
    # The time of its cases, without what they waited for their turn.
    seconds: float = 0.0
    has_cases: bool = False
    is_over: bool = False
    issues: list = dataclasses.field(default_factory=list)
    reason: str = ""

    @property
    def has_failed(self):
        return bool(self.issues)

    @property
    def breaks_promise(self):
        return any(PROMISE in issue for issue in self.issues)

    @property
    def pattern(self):
        """What selects this test alone."""
        return f"^{re.escape(self.name)}(/|$)"

    @property
    def first_line(self):
        """The step at which a scenario has failed, or else the beginning of the first issue."""
        lines = self.issues[0].split("\n") if self.issues else [""]
        return next((line for line in lines if line.startswith("FAILED: ")), lines[0])


@dataclasses.dataclass
class Run:
    """What became of the tests of one process."""

    tests: dict = dataclasses.field(default_factory=dict)
    figures: list = dataclasses.field(default_factory=list)
    # Why the process did not come to its end; empty when it did.
    crash: str = ""

    def those(self, condition):
        return [test for test in self.tests.values() if condition(test)]

    @property
    def failed(self):
        return self.those(lambda test: test.has_failed)

    @property
    def passed(self):
        return self.those(lambda test: test.is_over and not test.has_failed and not test.reason)

    @property
    def skipped(self):
        return self.those(lambda test: test.reason)


def name_of(identity):
    """`NodeTests.StateTests/torn()/StateTests.swift:9:4` without its place in the source."""
    return re.sub(r"/[^/]+\.swift:\d+:\d+$", "", identity)


class Turns:
    """When each case began: the stream says so only of cases with arguments, and of others when they queued."""

    def __init__(self, width):
        self.width = width
        self.free = [0.0] * width

    def taken(self, queued, now):
        """The time that a case which ends now has taken, by the turn that has been free the longest."""
        if not self.width:
            return now - queued
        begun = max(queued, self.free.pop(0))
        self.free.append(now)
        return now - begun


class Reader:
    """Takes the records of one run, and prints a failure as soon as it is known."""

    def __init__(self, width=0, is_quiet=False):
        self.run = Run()
        self.turns = Turns(width)
        self.is_quiet = is_quiet
        self.has_ended = False

    def take(self, line):
        record = json.loads(line)
        payload = record["payload"]
        if record["kind"] == "test":
            if payload["kind"] == "function":
                name = name_of(payload["id"])
                self.run.tests[name] = Test(name, payload.get("displayName", payload["name"]))
            return
        self.happened(payload)

    def happened(self, event):
        kind, now = event["kind"], event["instant"]["absolute"]
        name = name_of(event.get("testID", ""))
        test = self.run.tests.get(name)
        if kind == "runEnded":
            self.has_ended = True
        elif kind == "issueRecorded" and not event["issue"]["isKnown"]:
            self.failed(name, test, event)
        elif test is None:
            return
        elif kind == "testStarted":
            test.begun = now
        elif kind == "testCaseStarted":
            test.has_cases, test.seconds = True, test.seconds - now
        elif kind == "testCaseEnded":
            test.seconds += now
            self.turns.taken(now, now)
        elif kind == "testEnded":
            test.is_over = True
            if not test.has_cases:
                test.seconds = self.turns.taken(test.begun, now)
        elif kind == "testSkipped":
            test.reason = event["messages"][0]["text"]

    def failed(self, name, test, event):
        # A suite's own failure, such as a trait that throws, counts as a test's.
        test = test or self.run.tests.setdefault(name, Test(name, name))
        lines = [message["text"] for message in event["messages"]]
        # The details come last; a promise is told there.
        test.issues.append("\n".join(lines))
        if not self.is_quiet:
            print("✘ " + name + ": " + "\n  ".join(lines), flush=True)


def run(program, only="", without="", width=0, environment=None, is_quiet=False, is_idle=False):
    """Runs the tests that `only` matches and `without` does not, at most `width` cases at a time.

    `is_idle`: only on the processor time that other programs leave.
    """
    words = [*(IDLE if is_idle else []), program, "--testing-library", "swift-testing"]
    if only:
        words += ["--filter", only]
    if without:
        words += ["--skip", without]
    variables = dict(os.environ, **(environment or {}))
    if width:
        variables["SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH"] = str(width)
    reader = Reader(width, is_quiet)
    with tempfile.TemporaryDirectory(prefix="waggle-tests-") as folder:
        events, output = f"{folder}/events", f"{folder}/output"
        words += ["--event-stream-output-path", events, "--event-stream-version", "0"]
        with open(output, "wb") as sink:
            process = subprocess.Popen(
                words, stdin=subprocess.DEVNULL, stdout=sink, stderr=subprocess.STDOUT,
                env=variables, start_new_session=True,
            )
            try:
                why = follow(process, events, reader, SILENCE_MAX * (3 if is_idle else 1))
            finally:
                end(process)
        with open(output, errors="replace") as source:
            text = source.read()
    run = reader.run
    run.figures = [line[8:] for line in text.splitlines() if line.startswith("figure: ")]
    if not reader.has_ended:
        running = [test.name for test in run.those(lambda t: t.begun and not t.is_over)]
        code = process.returncode
        run.crash = why or f"the test process ended with {code}, during {', '.join(running) or 'no test'}"
        if not is_quiet:
            print("✘ " + run.crash + "\n" + text[-4000:], flush=True)
    return run


def matching(program, only):
    """The suites with a test that `only` matches."""
    words = [program, "--testing-library", "swift-testing", "--list-tests"]
    names = subprocess.run(words, capture_output=True, text=True, check=True).stdout.splitlines()
    return {name.partition("Tests.")[0] for name in names if re.search(only, name)}


def follow(process, path, reader, silence):
    """Reads the events until the process has ended; says why it did not come to its end by itself."""
    last, rest, stream = time.monotonic(), "", None
    while True:
        is_over = process.poll() is not None
        if stream is None and os.path.exists(path):
            stream = open(path, encoding="utf-8", errors="replace")
        news = stream.read() if stream else ""
        if news:
            last = time.monotonic()
            *lines, rest = (rest + news).split("\n")
            for line in lines:
                reader.take(line)
        elif is_over:
            return ""
        elif time.monotonic() - last > silence:
            return f"no test came to an end for {silence} s"
        else:
            time.sleep(0.1)


def end(process):
    """Ends the process and what is left of all that it started."""
    for folder in os.listdir("/proc"):
        if not folder.isdigit():
            continue
        try:
            with open(f"/proc/{folder}/stat", errors="replace") as stat:
                # The session is the fourth field behind the program's name, which may hold anything.
                session = int(stat.read().rpartition(")")[2].split()[3])
            if session == process.pid:
                os.kill(int(folder), signal.SIGKILL)
        except (OSError, ValueError, IndexError):
            continue
    process.wait()
