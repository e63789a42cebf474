"""The commands of a daemon in no swarm, beside knotd, dnsmasq and serf."""

import base64
import contextlib
import json
import pathlib
import signal
import socket
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator
from typing import Any

from machines import until
from rows import Bench, Client, call, cpu, seconds

ROUNDS = 5


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


def await_answer(port: int, name: str) -> None:
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.settimeout(0.003)

        def is_answered() -> bool:
            client.sendto(b"\0\1\0\0\0\1" + bytes(6) + labels + b"\0\0\1\0\1", ("127.0.0.1", port))
            with contextlib.suppress(OSError):
                return client.recv(512)[7] > 0
            return False

        until(60, is_answered, pause=0.002)


@contextlib.contextmanager
def program(*words: object) -> Iterator["subprocess.Popen[bytes]"]:
    with subprocess.Popen([str(word) for word in words], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()


class Daemon:
    """The files of a daemon with one listener, for the network `net`."""

    def __init__(self, bench: Bench, **settings: object) -> None:
        self.folder, self.port, self.waggle = bench.folder(), free_port(), bench.waggle
        self.socket = bench.socket = str(self.folder / "socket")
        sandbox = {"name": "box", "listen": f"127.0.0.1:{self.port}", "network": ["net"]}
        self.settings: dict[str, Any] = {"gossip": None, "engine": None, "sandboxes": [sandbox]} | settings
        self.settings["metrics"] = {"listen": "127.0.0.1:0"}
        self.write()

    def write(self) -> None:
        (self.folder / "config").write_text(json.dumps(self.settings))

    @contextlib.contextmanager
    def running(self) -> Iterator["subprocess.Popen[bytes]"]:
        flags = ["--config", self.folder / "config", "--state-dir", self.folder, "--socket", self.socket]
        with program(self.waggle, "daemon", *flags, "--name", f"n{self.port}", "--upstream", "127.0.0.1:1") as process:
            assert process.stdout and process.stdout.readline(), "the daemon does not start"
            yield process


def start(running: Any, port: int, name: str) -> float:
    """From the program's start until it answers."""
    began = time.perf_counter()
    with running:
        await_answer(port, name)
        return time.perf_counter() - began


def reload(process: "subprocess.Popen[bytes]", port: int, name: str) -> float:
    """From the signal until the new name is answered."""
    return seconds(lambda: (process.send_signal(signal.SIGHUP), await_answer(port, name)))


def medians(pairs: list[tuple[float, ...]]) -> list[float]:
    return [statistics.median(side) for side in zip(*pairs)]


def address(number: int) -> str:
    return f"10.{number >> 16}.{number >> 8 & 255}.{number & 255}"


def attaching(daemon: Daemon, pid: int) -> float:
    client = Client(daemon.socket)

    def attach() -> None:
        for number in range(200):
            client("POST", "/waggle/v1/networks", {"name": f"n{number}"})
            client("DELETE", f"/waggle/v1/networks/n{number}")

    return statistics.median(cpu(pid, attach) for _ in range(ROUNDS)) / 200


def zones(bench: Bench) -> None:
    count, file, port = bench.size(100, 99_000, "records"), bench.folder() / "zone", free_port()
    kinds = ["A {}", "A {}", "A {}", "AAAA 2001:db8::{2:x}", "CNAME {1}", "MX 10 {1}", 'TXT "{1}"', "SRV 0 1 80 {1}"]
    lines = "".join(
        f"{bench.word()}{number} {bench.dice.choice(kinds).format(address(number), bench.word(), number & 0xFFFF)}\n"
        for number in range(count)
    )

    def write(serial: int) -> str:
        file.write_text(
            f"$TTL 60\n@ SOA ns root {serial} 60 60 60 60\n@ NS ns\nns A 10.0.0.1\n{lines}v{serial} A 10.0.0.2\n"
        )
        return f"v{serial}.corp.example"

    (file.parent / "knot.conf").write_text(
        f"server:\n  rundir: {file.parent}\n  listen: 127.0.0.1@{port}\ndatabase:\n  storage: {file.parent}\n"
        f"zone:\n  - domain: corp.example\n    file: {file}\n    journal-content: none\n"
    )
    knot = ["knotd", "-c", file.parent / "knot.conf"]
    daemon = Daemon(bench, dns={"zoneFiles": [{"zone": "corp.example", "file": str(file)}]})
    name = write(1)
    own, other = medians(
        [(start(daemon.running(), daemon.port, name), start(program(*knot), port, name)) for _ in range(ROUNDS)]
    )
    bench.add("waggle daemon, until it answers", own, "knotd", other, goal=6)
    with daemon.running() as process, program(*knot) as peer:
        await_answer(port, name)
        times: list[tuple[float, ...]] = []
        for serial in range(2, 2 + ROUNDS):
            # knotd compares the seconds of a file's time.
            time.sleep(1.1)
            name = write(serial)
            changed = (reload(process, daemon.port, name), reload(peer, port, name))
            daemon.settings["endpoints"] = [{"network": "net", "name": f"e{serial}", "ip": "10.0.0.3"}]
            daemon.write()
            times.append((*changed, reload(process, daemon.port, f"e{serial}")))
        own, other, unchanged = medians(times)
        bench.add("a reload of a changed zone", own, "knotd", other, goal=6)
        bench.add(
            "a reload with the zone unchanged", unchanged, "a changed one", own, goal=0.1 if bench.is_large else 1
        )
        times = []
        for serial in range(100, 100 + ROUNDS):
            alone = seconds(lambda: bench.run(f"network attach first{serial}"))
            reloading = threading.Thread(target=reload, args=(process, daemon.port, write(serial)))
            reloading.start()
            times.append((seconds(lambda: bench.run(f"network attach second{serial}")), alone))
            reloading.join()
        during, alone = medians(times)
        bench.add("waggle network attach during a reload", during, "without one", alone, goal=1.5)
        beside = attaching(daemon, process.pid)
    plain = Daemon(bench)
    with plain.running() as process:
        bench.add("CPU for a network", beside, "without a zone", attaching(plain, process.pid), goal=1.5, noise=0)


def endpoints(bench: Bench) -> None:
    count, hosts, port = bench.size(100, 50_000, "endpoints"), bench.folder() / "hosts", free_port()
    listed = [{"network": "net", "name": f"{bench.word()}{n}", "ip": address(n + 1)} for n in range(count)]
    hosts.write_text("".join(f"{each['ip']} {each['name']}\n" for each in listed))
    dnsmasq = ["dnsmasq", "-dhR", "-C/dev/null", "-zilo", f"-p{port}", f"-H{hosts}"]
    daemon, name = Daemon(bench, endpoints=listed), listed[-1]["name"]
    own, other = medians(
        [(start(daemon.running(), daemon.port, name), start(program(*dnsmasq), port, name)) for _ in range(ROUNDS)]
    )
    bench.add("waggle daemon, until it answers", own, "dnsmasq", other, goal=3, ceiling=13)
    with daemon.running() as process:
        times = []
        for number in range(ROUNDS):
            listed.append({"network": "net", "name": f"new{number}", "ip": "10.200.0.1"})
            daemon.write()
            times.append(reload(process, daemon.port, f"new{number}"))
        bench.add(
            "a reload that adds an endpoint", statistics.median(times), "dnsmasq's start", other, goal=3, ceiling=8
        )
        bench.pair(
            "waggle records",
            lambda: bench.run("records"),
            "--json",
            lambda: bench.run("records --json"),
            goal=1.5,
        )
        bench.pair(
            "waggle query",
            lambda: bench.run(f"query @127.0.0.1:{daemon.port} {name}"),
            "dig",
            lambda: call("dig", "@127.0.0.1", "-p", daemon.port, name),
        )
        bench.command("status", ROUNDS)
        bench.command("top --once")
        bench.command(f"explain {name} --from box", ROUNDS)
        bench.command(f"dig --from box {name}", ROUNDS)
        bench.command("flush", ROUNDS)
        bench.command(f"sandbox add other --listen 127.0.0.1:{free_port()} --network net")
        bench.command("sandbox ls", ROUNDS)
        bench.command("sandbox rm other")
        bench.command("endpoint add --id one --network net --name one --ip 10.200.0.2 --ttl 600")
        bench.command("endpoint drain one")
        bench.command("endpoint undrain one")
        bench.command("endpoint renew one")
        bench.command("endpoint rm one")
        bench.command("endpoint ls")
        bench.command("network attach other")
        bench.command("network ls", ROUNDS)
        bench.command("network show net")
        bench.command("network detach other")


def gossip(bench: Bench) -> None:
    count, ports = bench.size(10, 10_000, "shared names"), [free_port() for _ in range(6)]
    listed = [{"network": "net", "name": f"{bench.word()}{n}", "ip": address(n + 1)} for n in range(count)]
    first = Daemon(bench, gossip={"bind": f"127.0.0.1:{ports[0]}"}, endpoints=listed)
    second = Daemon(bench, gossip={"bind": f"127.0.0.1:{ports[1]}"})
    agents = [
        program("serf", "agent", f"-node=s{n}", f"-bind=127.0.0.1:{ports[n]}", f"-rpc-addr=127.0.0.1:{ports[n + 2]}")
        for n in (2, 3)
    ]

    def serf(verb: str, *words: str) -> bytes:
        return call("serf", verb, f"-rpc-addr=127.0.0.1:{ports[5]}", *words)

    with first.running(), second.running(), agents[0], agents[1]:
        time.sleep(1)
        bench.socket = first.socket
        bench.run(f"join 127.0.0.1:{ports[0]}")
        bench.command("join-token", ROUNDS)
        token = bench.run("join-token -q").decode().strip()
        bench.socket = second.socket
        bench.pair(
            "waggle join",
            lambda: bench.run(f"join --token {token} 127.0.0.1:{ports[0]}"),
            "serf",
            lambda: serf("join", f"127.0.0.1:{ports[2]}"),
            1,
        )
        await_answer(second.port, listed[-1]["name"])
        bench.pair("waggle members", lambda: bench.run("members"), "serf", lambda: serf("members"))
        bench.command("audit")
        key = pathlib.Path(second.folder / "key")
        key.write_bytes(base64.b64encode(bench.dice.randbytes(32)))
        bench.command(f"keys add {key}")
        bench.command("keys ls", ROUNDS)
        old, new = (
            each["fingerprint"]
            for each in sorted(json.loads(bench.run("keys ls --json")), key=lambda each: not each["primary"])
        )
        bench.command(f"keys use {old}")
        bench.command(f"keys rm {new}")
        bench.pair("waggle leave", lambda: bench.run("leave"), "serf", lambda: serf("leave"), 1)
        bench.socket = first.socket
        bench.command(f"forget n{second.port}")
