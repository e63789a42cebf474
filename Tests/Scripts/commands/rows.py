"""The rows of bench-commands, and how they are timed."""

import contextlib
import dataclasses
import http.client
import json
import pathlib
import random
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from typing import Any

from machines import Failure, Lab

Work = Callable[[], object]
# Below this difference, a ratio shows only how long the two programs take to start.
NOISE_SECONDS = 0.025


@dataclasses.dataclass
class Row:
    """`ceiling` is the limit of a row that is known to miss its goal; performance.md has the reason."""

    work: str
    seconds: float
    peer: str = ""
    other: float = 0
    goal: float = 1.2
    ceiling: float = 0
    noise: float = NOISE_SECONDS

    @property
    def excess(self) -> float:
        return self.seconds / self.other / self.goal if self.other else 0

    @property
    def fails(self) -> bool:
        return self.excess * self.goal > max(self.goal, self.ceiling) and self.seconds - self.other > self.noise

    def __str__(self) -> str:
        text = f"{self.work}: {self.seconds * 1000:.2f} ms"
        if self.other:
            text += f"; {self.peer} {self.other * 1000:.2f} ms, ratio {self.seconds / self.other:.2f} (goal {self.goal}"
            text += f", ceiling {self.ceiling})" if self.ceiling else ")"
        return text + (" FAILS" if self.fails else "")


def seconds(work: Work) -> float:
    began = time.perf_counter()
    work()
    return time.perf_counter() - began


def cpu(pid: int, work: Work) -> float:
    """The seconds of a process's threads, and of the programs that it has run."""

    def spent() -> float:
        ticks = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[13:15]
        return time.clock_gettime((~pid << 3) | 2) + sum(map(int, ticks)) / 100

    before = spent()
    work()
    return spent() - before


def call(*words: object, **options: Any) -> bytes:
    """Runs a program, which has to succeed."""
    done = subprocess.run([str(word) for word in words], capture_output=True, timeout=900, **options)
    if done.returncode:
        raise Failure(f"{' '.join(map(str, words))}: {(done.stderr or done.stdout).decode()}")
    return bytes(done.stdout)


class Client:
    """One connection to a Unix socket."""

    def __init__(self, path: object) -> None:
        self.connection = http.client.HTTPConnection("localhost")
        self.connection.sock = socket.socket(socket.AF_UNIX)
        self.connection.sock.connect(str(path))

    def __call__(self, method: str, path: str, body: object = None) -> Any:
        text = None if body is None else json.dumps(body).encode()
        self.connection.request(method, path, text, {"Content-Type": "application/json"})
        response = self.connection.getresponse()
        answer = response.read()
        if response.status >= 300:
            raise Failure(f"{method} {path}: {answer.decode()}")
        return json.loads(answer) if answer[:1] in (b"{", b"[") else answer


class Bench(contextlib.ExitStack):
    """One run."""

    def __init__(self, waggle: str, seed: int) -> None:
        super().__init__()
        self.waggle, self.dice = waggle, random.Random(seed)
        self.work = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.is_large = False
        self.lab: Lab | None = None
        self.rows: list[Row] = []
        # The present input, and the daemon of `command`.
        self.input, self.socket = "", ""

    def size(self, small: int, large: int, what: str) -> int:
        count = large if self.is_large else small
        self.input = f"{count:,} {what}"
        return count

    def folder(self) -> pathlib.Path:
        return pathlib.Path(tempfile.mkdtemp(dir=self.work))

    def word(self) -> str:
        return "".join(self.dice.choices("abcdefghijklmnopqrstuvwxyz", k=self.dice.randint(6, 12)))

    def add(self, work: str, own: float, *others: Any, **limits: float) -> None:
        self.rows.append(Row(f"{work}, {self.input}", own, *others, **limits))
        print(" ", self.rows[-1], flush=True)

    def pair(self, work: str, own: Work, peer: str, other: Work, rounds: int = 5, **limits: float) -> None:
        """Times both in turn."""
        times = [(seconds(own), seconds(other)) for _ in range(rounds)]
        medians = [statistics.median(side) for side in zip(*times)]
        self.add(work, medians[0], peer, medians[1], **limits)

    def run(self, line: str, **options: Any) -> bytes:
        """Runs `waggle` with these words."""
        return call("env", f"WAGGLE_SOCKET={self.socket}", self.waggle, *line.split(), **options)

    def command(self, line: str, rounds: int = 1, **options: Any) -> None:
        """Times a command that has no peer."""
        times = [seconds(lambda: self.run(line, **options)) for _ in range(rounds)]
        self.add("waggle " + line.replace(str(self.work), "")[:40], statistics.median(times))

    def report(self) -> bool:
        """Returns whether all rows are within their limits."""
        print("", *sorted(self.rows, key=lambda row: (-row.excess, -row.seconds)), sep="\n")
        return not any(row.fails for row in self.rows)
