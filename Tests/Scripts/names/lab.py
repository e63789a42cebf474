"""Daemons in a network namespace of their own, and a small DNS client for them."""

import atexit
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
from pathlib import Path

A, CNAME, PTR, TXT, SRV = 1, 5, 12, 16, 33
SERVFAIL, NXDOMAIN = 2, 3

if "WAGGLE_LAB" not in os.environ:
    os.execvpe("unshare", ["unshare", "-nm", sys.executable, "-B", *sys.argv], {**os.environ, "WAGGLE_LAB": "1"})

waggle = os.path.abspath(sys.argv[1])
work = Path(tempfile.mkdtemp(prefix="waggle-names-"))
children = []


@atexit.register
def end():
    for child in children:
        child.kill()
        child.wait()
    shutil.rmtree(work)


def spawn(*command, **options):
    children.append(subprocess.Popen([str(word) for word in command], **options))
    return children[-1]


def run(line):
    subprocess.run(line.split(), check=True)


run("ip link set lo up")
run("ip address add 192.0.2.1/24 dev lo")


def eventually(what, value, wanted=True, seconds=15):
    """Waits until a function returns the wanted value."""
    deadline = time.monotonic() + seconds
    while (found := value()) != wanted:
        assert time.monotonic() < deadline, f"{what}: {found} in place of {wanted}"
        time.sleep(0.02)


def question(name, kind=A, size=None, number=1):
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    opt = b"\0" + struct.pack(">HHIH", 41, size, 0, 0) if size else b""
    return struct.pack(">6H", number, 0x100, 1, 0, 0, bool(size)) + labels + struct.pack(">BHH", 0, kind, 1) + opt


def read_name(message, at):
    labels = []
    while message[at] and message[at] < 0xC0:
        labels.append(message[at + 1 : at + 1 + message[at]].decode().lower())
        at += 1 + message[at]
    if message[at]:
        labels.append(read_name(message, struct.unpack_from(">H", message, at)[0] & 0x3FFF)[0])
        at += 1
    return ".".join(labels), at + 1


class Reply:
    def __init__(self, message):
        self.size, self.code, self.is_cut = len(message), message[3] & 15, bool(message[2] & 2)
        self.values = []
        at = read_name(message, 12)[1] + 4
        for _ in range(struct.unpack_from(">H", message, 6)[0]):
            at = read_name(message, at)[1]
            kind, _, _, length = struct.unpack_from(">HHIH", message, at)
            data = message[at + 10 : at + 10 + length]
            is_name = kind in (CNAME, PTR)
            self.values.append(
                socket.inet_ntoa(data) if kind == A else read_name(message, at + 10)[0] if is_name else data
            )
            at += 10 + length


def ask(client, server, name, kind=A, size=None):
    client.settimeout(8)
    client.sendto(question(name, kind, size), server)
    return Reply(client.recv(65535))


class Node:
    """A daemon at 192.0.2.NUMBER, with a listener for the network lab.test."""

    def __init__(self, number, **settings):
        self.number, self.address = number, f"192.0.2.{number}"
        self.listener = (self.address, 5300)
        self.settings = {
            "node": {"name": f"node{number}"},
            "stateDirectory": str(work / f"{number}.state"),
            "api": {"socket": str(work / f"{number}.sock"), "group": None},
            "engine": None,
            "metrics": {"listen": None},
            "gossip": {"bind": f"{self.address}:7946", "profile": "local", "keys": ["dGhlIGtleSBvZiB0ZXN0cw=="]},
            "dns": {"upstreams": ["192.0.2.53"]},
            "sandboxes": [
                {"name": "probe", "listen": f"{self.address}:5300", "networks": ["lab.test"], "allow": ["192.0.2.0/24"]}
            ],
            **settings,
        }
        self.start()

    def write(self):
        path = work / f"{self.number}.json"
        path.write_text(json.dumps(self.settings))
        return path

    def start(self):
        with (work / f"{self.number}.log").open("a") as log:
            self.process = spawn(waggle, "daemon", "--config", self.write(), stdout=subprocess.PIPE, stderr=log)
        assert self.process.stdout.readline(), (work / f"{self.number}.log").read_text()

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def reload(self):
        self.write()
        self.process.send_signal(signal.SIGHUP)

    def attempt(self, line, given=None):
        command = [waggle, *line.split(), "--socket", self.settings["api"]["socket"]]
        return subprocess.run(command, input=given, capture_output=True, text=True, timeout=60, check=False)

    def __call__(self, line, given=None):
        result = self.attempt(line, given)
        assert result.returncode == 0, f"{line}: {result.stderr}"
        return result

    def add(self, options):
        return self(f"endpoint add --network lab.test {options}")

    def add_all(self, endpoints):
        self("endpoint add --file -", json.dumps([{"network": "lab.test", **one} for one in endpoints]))

    def look(self, what):
        return json.loads(self(f"{what} --json").stdout)

    def ask(self, name, kind=A, size=None):
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            return ask(client, self.listener, name, kind, size)
