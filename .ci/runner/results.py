"""Reads what a check has done from its output, or from the event stream of Swift Testing."""

import dataclasses
import json
import re

# A test marks with this what no repetition forgives (Sources/Testing/Harness/Promise.swift).
PROMISE = "broken promise: "


@dataclasses.dataclass
class Result:
    """The outcome of one check; failures and skips have their reasons, by the tests' names."""

    passed: int = 0
    failures: dict[str, str] = dataclasses.field(default_factory=dict)
    skips: dict[str, str] = dataclasses.field(default_factory=dict)
    may_retry: bool = False
    notes: list[str] = dataclasses.field(default_factory=list)
    test_seconds: dict[str, float] = dataclasses.field(default_factory=dict)
    seconds: float = 0
    cpu: float = 0


def of_command(name: str, status: int, output: str) -> Result:
    """A command counts as one test, unless it ends with a count of its own."""
    counts = re.search(r"(?m)^(\d+) passed, \d+ failed(?:, (\d+) skipped)?\n\Z", output)
    if status != 0:
        steps = re.findall(r"(?mi)^failed: (.*)", output)
        why = "; ".join(steps[:10]) or f"it exited with {status}"
        return Result(failures={name: "\n".join([why, *output.splitlines()[-150:]])}, may_retry=True)
    if counts and (counts[1] == "0" or int(counts[2] or 0)):
        return Result(failures={name: "it has not run all of its tests"})
    return Result(passed=int(counts[1]) if counts else 1)


def of_suite(name: str, status: int, output: str, stream: str) -> Result:
    """Times are right only for tests that ran one at a time, since a test counts as started while it is queued."""
    result = Result()
    functions = set()
    running = {}
    has_ended = False
    # A crash may cut the last line short.
    for event in (json.loads(line)["payload"] for line in stream.split("\n")[:-1]):
        kind = event["kind"]
        test = re.sub(r"/[^/]+\.swift:\d+:\d+$", "", event.get("testID") or event.get("id") or name)
        text = "".join(message["text"] + "\n" for message in event.get("messages", []))
        if kind == "function":
            functions.add(test)
        elif kind == "runEnded":
            has_ended = True
        elif kind == "issueRecorded" and not event["issue"]["isKnown"]:
            result.failures[test] = result.failures.get(test, "") + text
        elif kind == "testSkipped" and test in functions:
            result.skips[test] = text.strip()
        elif kind == "testStarted" and test in functions:
            running[test] = event["instant"]["absolute"]
        elif kind == "testEnded" and test in running:
            result.test_seconds[test] = event["instant"]["absolute"] - running.pop(test)
            result.passed += test not in result.failures
    if has_ended and not (result.passed or result.failures or result.skips):
        result.failures[name] = "no test matches"
    elif not has_ended or status != 0 and not result.failures:
        during = ", ".join(running) or "no test"
        result.failures[name] = f"the test process ended with {status}, during {during}\n{output[-4000:]}"
    else:
        result.may_retry = not any(PROMISE in text for text in result.failures.values())
    return result
