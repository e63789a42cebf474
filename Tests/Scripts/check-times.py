#!/usr/bin/env python3
"""The measurements of bench-checks: check-times.py WAGGLE PID, with the daemon that has the endpoints."""

import json
import socket
import statistics
import subprocess
import sys
import time
from pathlib import Path

waggle, pid = sys.argv[1:]
client = socket.socket(type=socket.SOCK_DGRAM)
client.settimeout(5)


def add(endpoints):
    text = json.dumps([{"network": "lab", **one} for one in endpoints])
    subprocess.run(
        [waggle, "endpoint", "add", "--file", "-"], input=text.encode(), stdout=subprocess.DEVNULL, check=True
    )


def listen(port):
    server = socket.create_server(("", port), backlog=4096)
    server.settimeout(15)
    return server


def answer(server, status):
    """Answers the next probe, and returns the time just before that."""
    with server.accept()[0] as connection:
        connection.recv(4096)
        now = time.monotonic()
        connection.sendall(b"HTTP/1.1 %d X\r\n\r\n" % status)
    return now


def spread(since, count):
    """The milliseconds until the four other nodes have so many addresses for `api`."""
    for port in range(5301, 5305):
        while True:
            client.sendto(b"\0\1\1\0\0\1\0\0\0\0\0\0\3api\0\0\1\0\1", ("127.0.0.1", port))
            if client.recv(512)[7] == count:
                break
            assert time.monotonic() - since < 10, "a result did not arrive"
    return (time.monotonic() - since) * 1000


def cpu_seconds():
    return sum(int(file.read_text().split()[0]) for file in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def spreading():
    with listen(8000) as server:
        add([{"name": "a", "service": "api", "ip": "127.1.0.1"}])
        add([{"name": "b", "service": "api", "ip": "127.1.0.2", "check": "http:8000/", "checkInterval": 1}])
        spread(answer(server, 200), 2)
        times = []
        for _ in range(8):
            answer(server, 503)
            times += [spread(answer(server, 503), 1), spread(answer(server, 200), 2)]
    return statistics.median(times)


def cost():
    """The percentage of a core over three rounds, after two in which the results settle."""
    with listen(8001) as server, listen(8002):
        add(
            {"name": f"e{n}", "ip": f"127.2.{n // 250}.{n % 250 + 1}", "check": f"http:{8001 if n % 10 else 8002}/"}
            for n in range(1000)
        )
        for _ in range(2 * 900):
            began = answer(server, 200)
        before = cpu_seconds()
        for _ in range(3 * 900):
            ended = answer(server, 200)
        return (cpu_seconds() - before) / (ended - began) * 100


median, share = spreading(), cost()
print(f"from a check's verdict to the answers of four other nodes, median: {median:.1f} ms (goal: 50)")
print(f"1,000 HTTP checks every 10 s, a tenth of them hanging: {share:.2f} % of a core (goal: 2)")
sys.exit(median > 50 or share > 2)
