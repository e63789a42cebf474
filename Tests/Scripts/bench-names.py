#!/usr/bin/env python3
"""The CPU for an endpoint that joins a large service, and for answers while somebody watches: bench-names.py WAGGLE."""

import contextlib
import http.client
import json
import pathlib
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

ROUNDS = 9


class Daemon:
    """One daemon on the loopback interface."""

    def __init__(self, folder: str) -> None:
        self.socket = f"{folder}/socket"
        settings = {"gossip": None, "engine": None, "metrics": {"listen": "127.0.0.1:0"}}
        pathlib.Path(f"{folder}/config").write_text(json.dumps(settings))
        flags = [
            "--config",
            f"{folder}/config",
            "--state-dir",
            folder,
            "--socket",
            self.socket,
            "--upstream",
            "127.0.0.1:1",
        ]
        self.process = subprocess.Popen([sys.argv[1], "daemon", *flags], stdout=subprocess.PIPE)
        assert self.process.stdout and self.process.stdout.readline()
        self.api = http.client.HTTPConnection("localhost")
        self.api.sock = socket.socket(socket.AF_UNIX)
        self.api.sock.connect(self.socket)

    def call(self, method: str, path: str, body: object = None) -> bytes:
        self.api.request(method, f"/waggle/v1/{path}", None if body is None else json.dumps(body))
        response = self.api.getresponse()
        assert response.status < 300, response.read()
        return response.read()

    def cost(self, work: Callable[[], None]) -> int:
        """Nanoseconds of all threads."""
        clock = (~self.process.pid << 3) | 2
        before = time.clock_gettime_ns(clock)
        work()
        return time.clock_gettime_ns(clock) - before


@contextlib.contextmanager
def running() -> Iterator[Daemon]:
    with tempfile.TemporaryDirectory() as folder:
        daemon = Daemon(folder)
        with daemon.process:
            try:
                yield daemon
            finally:
                daemon.process.terminate()


def endpoint(network: str, number: int) -> dict[str, str]:
    address = f"10.0.{number // 250}.{number % 250 + 1}"
    return {
        "network": network,
        "id": f"{network}{number}",
        "name": f"e{number}",
        "service": "web",
        "ip": address,
        "port": "tcp:http:80",
    }


def joining(daemon: Daemon) -> list[float]:
    for size in (200, 2000):
        daemon.call("POST", "endpoints", [endpoint(f"n{size}-x", number) for number in range(size)])

    def cost(size: int) -> int:
        def work() -> None:
            for number in range(size, size + 50):
                daemon.call("POST", "endpoints", endpoint(f"n{size}-x", number))
                daemon.call("DELETE", f"endpoints/n{size}-x{number}")

        return daemon.cost(work)

    return [cost(2000) / cost(200) for _ in range(ROUNDS)]


def watching(daemon: Daemon) -> list[float]:
    daemon.call("POST", "endpoints", endpoint("lab", 1))
    for name in ("other", "asker"):
        reply = daemon.call("POST", "sandboxes", {"name": name, "listen": "127.0.0.1:0", "network": "lab"})
    client = socket.socket(type=socket.SOCK_DGRAM)
    client.settimeout(5)
    client.connect(("127.0.0.1", int(json.loads(reply)["address"].split(":")[1])))

    def work() -> None:
        for _ in range(2000):
            for _ in range(32):
                client.send(b"\0\1\1\0\0\1\0\0\0\0\0\0\3web\0\0\1\0\1")
            for _ in range(32):
                client.recv(512)

    ratios = []
    for _ in range(ROUNDS):
        alone = daemon.cost(work)
        with subprocess.Popen([sys.argv[1], "queries", "--from", "other", "--socket", daemon.socket]) as reader:
            time.sleep(0.3)
            ratios.append(daemon.cost(work) / alone)
            assert reader.poll() is None
            reader.terminate()
        time.sleep(0.1)
    return ratios


def main() -> None:
    rows = [
        ("an endpoint joins and leaves a service with a port: CPU among 2,000 over that among 200", joining, 2.0),
        ("a local answer while another sandbox is watched: CPU over that while nobody watches", watching, 1.1),
    ]
    missed = False
    for text, measure, goal in rows:
        with running() as daemon:
            ratios = measure(daemon)
        median = statistics.median(ratios)
        missed |= median > goal
        print(f"{text}: {median:.2f} ({min(ratios):.2f} to {max(ratios):.2f}, goal {goal})")
    sys.exit("a figure is beyond its goal" if missed else 0)


if __name__ == "__main__":
    main()
