"""Clients that go on while the swarm changes, and the services that they talk to."""

import contextlib
import itertools
import socket
import threading
import time

from machines import Failure, Machine, socket_in, until

# Answers everything on port 7 with its host name, by TCP and UDP.
TELLER = """
import contextlib, select, socket
name = socket.gethostname().encode()
udp, tcp = socket.socket(type=socket.SOCK_DGRAM), socket.create_server(('', 7))
udp.bind(('', 7))
opened = [udp, tcp]
while True:
    for one in select.select(opened, [], [])[0]:
        with contextlib.suppress(OSError):
            if one is udp: one.sendto(name, one.recvfrom(9)[1])
            elif one is tcp: opened.append(one.accept()[0])
            elif one.recv(9): one.sendall(name)
            else: opened.remove(one); one.close()
"""


def create_teller(manager: Machine, name: str, *flags: str) -> None:
    """Creates a service that answers with its task's id."""
    words = [f"--mount=type=bind,src={path},dst={path},ro" for path in ("/usr", "/lib", "/lib64")]
    words += ["--hostname={{.Task.ID}}", "--stop-signal=KILL", "--restart-delay=1s", "--no-resolve-image", "-d"]
    manager.docker("service", "create", "--name", name, *words, *flags, "box:1", "/usr/bin/python3", "-ISc", TELLER)


def spaces(manager: Machine, service: str = "") -> dict[str, str]:
    """The network namespaces of the tasks that run, by their ids."""
    tasks = manager.get(f"/tasks?filters=%7B%22service%22:%5B%22{service}%22%5D%7D" if service else "/tasks")
    return {
        task["ID"]: f"/proc/{task['Status']['ContainerStatus']['PID']}/ns/net"
        for task in tasks
        if task["Status"]["State"] == task["DesiredState"] == "running"
    }


def first_space(manager: Machine, service: str) -> str:
    """Waits for a task of the service, and returns its namespace."""
    until(120, lambda: bool(spaces(manager, service)), pause=0.3)
    return spaces(manager, service).popitem()[1]


def virtual_ips(manager: Machine, service: str) -> list[str]:
    """Those on the service's own networks."""
    shown = manager.get(f"/services/{service}")
    own = {network["Target"] for network in shown["Spec"]["TaskTemplate"]["Networks"]}
    return [each["Addr"].split("/")[0] for each in shown["Endpoint"]["VirtualIPs"] if each["NetworkID"] in own]


def ask(space: str, target: tuple[str, int], timeout: float = 3) -> str:
    """The answer on a new connection."""
    with socket_in(space) as client:
        try:
            client.settimeout(timeout)
            client.connect(target)
            client.sendall(b"?\r\n\r\n")
            answer = client.recv(99)
        except OSError as error:
            raise Failure(f"{time.strftime('%T')} {target}: {error}") from error
    if not answer:
        raise Failure(f"{target} has closed the connection")
    return answer.decode()


class Caller(threading.Thread):
    """Opens 20 connections a second to the targets in turn."""

    def __init__(self, space: str, targets: list[tuple[str, int]]) -> None:
        super().__init__(daemon=True)
        self.space, self.targets, self.count, self.end = space, targets, 0, threading.Event()
        self.lost: list[str] = []
        self.start()

    def run(self) -> None:
        """The thread."""
        for target in itertools.cycle(self.targets):
            if self.end.wait(0.05):
                return
            self.count += 1
            try:
                ask(self.space, target)
            except Failure as failure:
                self.lost.append(str(failure))

    def stop(self) -> list[str]:
        """Returns why connections were lost."""
        self.end.set()
        self.join()
        return self.lost


class Talker(threading.Thread):
    """Keeps asking through one socket: a long TCP connection, or a UDP sender."""

    def __init__(self, space: str, target: tuple[str, int], kind: int = socket.SOCK_STREAM) -> None:
        super().__init__(daemon=True)
        self.client, self.target, self.end = socket_in(space, kind), target, threading.Event()
        self.answer, self.answered, self.error, self.began = "", 0.0, "", time.time()
        self.client.settimeout(5)
        if code := self.client.connect_ex(target):
            raise Failure(f"{target}: error {code}")
        self.client.settimeout(0.2)
        self.start()

    def run(self) -> None:
        """The thread; it closes the socket, which keeps its namespace alive."""
        with self.client as client:
            while not self.end.wait(0.05):
                try:
                    with contextlib.suppress(TimeoutError):
                        client.send(b"?")
                        if answer := client.recv(9999):
                            self.answer, self.answered = answer[-25:].decode(), time.monotonic()
                except OSError as error:
                    self.error = f"{time.strftime('%T')} {error}"
                    if client.type == socket.SOCK_STREAM:
                        return

    def check(self) -> str:
        """The next answer."""
        now = time.monotonic()
        while self.answered < now:
            if time.monotonic() > now + 2:
                raise Failure(f"{self.client.type.name} to {self.target} stands still: {self.error}")
            time.sleep(0.01)
        return self.answer
