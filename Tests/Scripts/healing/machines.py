"""Machines in network namespaces, each with a dockerd, a Waggle daemon and a small disk of its own. Root only."""

import concurrent.futures
import contextlib
import ctypes
import http.client
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[3]
UPSTREAM = "192.0.2.254"
DISTANCE = ROOT / "Tests/Scripts/stacks/scenarios/distance"
TASK = "com.docker.swarm.task.id"
# A task that serves its host name, and ends at once when it is asked to.
SERVER = (
    'trap "exit 0" TERM; mkdir -p /www; hostname > /www/index.html; busybox httpd -p 80 -h /www; sleep 99999 & wait'
)


class Failure(Exception):
    """Something is not as it has to be."""


def run(*words: object, timeout: float = 60, check: bool = True, given: str = "") -> subprocess.CompletedProcess[str]:
    """Runs a program to its end; without `check`, a failure or timeout only shows in the return code."""
    line = [str(word) for word in words]
    try:
        done = subprocess.run(line, input=given, capture_output=True, text=True, timeout=timeout)
    except subprocess.TimeoutExpired:
        done = subprocess.CompletedProcess(line, 124, "", f"no end within {timeout} s")
    if check and done.returncode != 0:
        raise Failure(f"{' '.join(line)}: {done.stderr.strip() or done.stdout.strip()}")
    return done


def until(seconds: float, condition: Callable[[], object], pause: float = 0.05) -> float:
    """Repeats `condition` until it raises no `Failure` and returns anything but False; returns the seconds."""
    began = time.monotonic()
    while True:
        try:
            if condition() is not False:
                return time.monotonic() - began
            cause = "the condition does not hold"
        except Failure as failure:
            cause = str(failure)
        if time.monotonic() - began > seconds:
            raise Failure(f"after {seconds} s: {cause}")
        time.sleep(pause)


def request(connection: socket.socket, address: Any, path: str, timeout: float) -> str:
    """The body of an HTTP GET over a socket that is not connected yet."""
    client = http.client.HTTPConnection("localhost")
    try:
        connection.settimeout(timeout)
        connection.connect(address)
        client.sock = connection
        client.request("GET", path)
        answer = client.getresponse()
        body = answer.read().decode()
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"GET {path} at {address}: {error!r}") from error
    finally:
        connection.close()
    if answer.status != 200:
        raise Failure(f"GET {path} at {address}: {answer.status} {body.strip()}")
    return body


def socket_in(namespace: str, kind: int = socket.SOCK_STREAM, family: int = socket.AF_INET) -> socket.socket:
    """A socket of the network namespace at that path."""

    def make() -> socket.socket:
        try:
            with open(namespace) as file:
                if ctypes.CDLL(None).setns(file.fileno(), 0) != 0:
                    raise OSError("setns failed")
        except OSError as error:
            raise Failure(f"{namespace}: {error}") from error
        return socket.socket(family, kind)

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        return thread.submit(make).result()


class Machine:
    """One machine; its daemon and its engine run after `boot`."""

    def __init__(self, lab: "Lab", number: int) -> None:
        self.lab = lab
        self.name = "abcdefgh"[number]
        self.address = f"192.0.2.{number + 1}"
        # Clients always use IPv4.
        self.advertised = f"2001:db8::{number + 1}" if lab.family == "ip6" else self.address
        self.block = f"{self.advertised}/{64 if lab.family == 'ip6' else 24}"
        self.space = f"{lab.middle}-{self.name}"
        self.folder = lab.work / self.name
        self.state, self.runtime = self.folder / "state", self.folder / "run"
        self.socket, self.engine_socket = self.folder / "waggle.sock", self.folder / "engine/engine.sock"
        self.daemon: subprocess.Popen[str] | None = None
        self.has_engine = True
        # Further variables for its daemon.
        self.environment: dict[str, str] = {}
        # Held by whatever stops the machine's programs or needs them to run.
        self.lock = threading.Lock()
        # The first letters of each id that it had in the swarm, which name its namespaces.
        self.scopes: set[str] = set()
        for folder, size in ((self.state, "512m"), (self.runtime, "16m")):
            folder.mkdir(parents=True)
            run("mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "tmpfs", folder)
        self.engine = subprocess.Popen(
            [ROOT / "fixtures/docker/engine", self.space, self.folder / "engine", lab.engines],
            env={**os.environ, "ENGINE": "newest" if number == 0 else ""},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )

    def connect(self) -> None:
        """Waits for the engine, and plugs the machine into the switch."""
        self._expect("ready")
        middle = self.lab.middle
        run("ip", "link", "add", "eth0", "netns", self.space, "type", "veth", "peer", self.name * 2, "netns", middle)
        run("ip", "-n", middle, "link", "set", self.name * 2, "master", "br0", "up")
        self.ip("address", "add", f"{self.address}/24", "dev", "eth0")
        if self.lab.family == "ip6":
            self.ip("address", "add", self.block, "dev", "eth0", "nodad")
        self.ip("link", "set", "eth0", "up")

    def _expect(self, word: str) -> None:
        if self.engine.stdout is None or self.engine.stdout.readline().strip() != word:
            raise Failure(f"the engine of {self.name} has ended")

    # Programs

    def tell_engine(self, word: str) -> None:
        """`kill`, `stop` or `start`."""
        if self.engine.stdin is not None:
            print(word, file=self.engine.stdin, flush=True)
        self._expect("done")
        self.has_engine = word == "start"

    def start(self) -> None:
        """Starts the daemon, and returns when it is ready."""
        words = ["nsenter", f"--net=/run/netns/{self.space}", self.lab.waggle, "daemon", "--name", self.name]
        words += ["--state-dir", str(self.state), "--socket", str(self.socket), "--engine", str(self.engine_socket)]
        with open(self.folder / "log", "a") as log:
            self.daemon = subprocess.Popen(
                [*words, "--upstream", UPSTREAM],
                env={**os.environ, "RUNTIME_DIRECTORY": str(self.runtime), **self.environment},
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
                start_new_session=True,
            )
        if self.daemon.stdout is None or not self.daemon.stdout.readline().startswith("ready"):
            raise Failure(f"the daemon of {self.name} does not start")

    def stop(self, number: signal.Signals = signal.SIGTERM) -> None:
        """Ends the daemon; it must not have ended by itself."""
        self.note_scope()
        daemon, self.daemon = self.daemon, None
        if daemon is None:
            return
        if daemon.poll() is not None:
            raise Failure(f"the daemon of {self.name} has crashed with {daemon.returncode}")
        daemon.send_signal(number)
        daemon.communicate()

    def cut_power(self) -> None:
        """Ends everything at once, and takes from the kernel what a reboot would."""
        self.stop(signal.SIGKILL)
        self.tell_engine("kill")
        engine = self.folder / "engine"
        containers = [path.name for path in (engine / "data/containers").iterdir()]
        victims = set(run("ip", "netns", "pids", self.space).stdout.split())
        for groups in pathlib.Path("/proc").glob("[0-9]*/cgroup"):
            with contextlib.suppress(OSError):
                text = groups.read_text()
                if any(container in text for container in containers):
                    victims.add(groups.parent.name)
        for victim in victims:
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(victim), signal.SIGKILL)
        self.remove_namespaces()
        for link in self.links():
            self.ip("link", "delete", link, check=False)
        self.inside("nft", "flush", "ruleset")
        for path in [*self.runtime.iterdir(), *(engine / "exec").iterdir()]:
            run("rm", "-rf", path, check=False)

    def boot(self) -> None:
        """Starts what does not run."""
        if not self.has_engine:
            self.tell_engine("start")
        if self.daemon is None:
            self.start()

    # Commands

    def docker(self, *words: object, check: bool = True, timeout: float = 60, given: str = "") -> Any:
        """Runs `docker` at Waggle's socket."""
        return run("docker", "-H", f"unix://{self.socket}", *words, check=check, timeout=timeout, given=given)

    def inside(self, *words: object, check: bool = True, given: str = "") -> str:
        """Runs a program in the machine's network namespace."""
        return run("nsenter", f"--net=/run/netns/{self.space}", *words, check=check, given=given).stdout

    def ip(self, *words: object, check: bool = True) -> str:
        """Runs `ip` on the machine."""
        return run("ip", "-n", self.space, *words, check=check).stdout

    def get(self, path: str, of_engine: bool = False) -> Any:
        """A document of Waggle's socket or of the engine's."""
        address = str(self.engine_socket if of_engine else self.socket)
        return json.loads(request(socket.socket(socket.AF_UNIX), address, path, 20))

    def fetch(self, address: str, port: int, path: str = "/", timeout: float = 2) -> str:
        """The answer to an HTTP request from this machine."""
        return request(socket_in(f"/run/netns/{self.space}"), (address, port), path, timeout)

    def tasks(self) -> dict[str, str]:
        """The ids of the tasks' containers that run, by the ids of the tasks."""
        running = self.get("/containers/json", of_engine=True)
        return {item["Labels"][TASK]: item["Id"] for item in running if TASK in item["Labels"]}

    def kill(self, container: str) -> None:
        """Kills a container at the engine."""
        run("docker", "-H", f"unix://{self.engine_socket}", "kill", container, check=False)

    # What the kernel has

    def note_scope(self) -> None:
        """Remembers the node's id, if it has one."""
        with contextlib.suppress(OSError, ValueError):
            self.scopes.add("waggle-" + json.loads((self.state / "cluster/member.json").read_text())["node"][:8])

    def namespaces(self) -> list[str]:
        """The namespaces that the daemon has made."""
        return [name for name in os.listdir("/run/netns") if name.startswith(tuple(self.scopes))]

    def remove_namespaces(self) -> None:
        """Removes them, and ends the programs in them."""
        for name in self.namespaces():
            for pid in run("ip", "netns", "pids", name, check=False).stdout.split():
                run("kill", "-KILL", pid, check=False)
            run("ip", "netns", "delete", name, check=False)

    def links(self) -> list[str]:
        """The interfaces that the daemon has made."""
        links = json.loads(self.ip("-json", "link"))
        return [link["ifname"] for link in links if link["link_type"] == "ether" and link["ifname"] != "eth0"]

    def remove(self) -> None:
        """Ends and removes everything."""
        with contextlib.suppress(Failure):
            self.stop(signal.SIGKILL)
        self.remove_namespaces()
        self.engine.communicate()
        for folder in (self.state, self.runtime):
            run("umount", "--lazy", folder, check=False)


class Lab:
    """Machines on one switch, which also has their upstream DNS server."""

    def __init__(self, waggle: str, work: pathlib.Path, engines: str) -> None:
        self.waggle, self.work, self.engines = waggle, work, engines
        self.middle = f"healing{os.getpid()}"
        self.machines: list[Machine] = []
        # That of the addresses between the machines, as nft names it.
        self.family = "ip"

    def form(self, managers: int) -> None:
        """Creates a swarm whose first machines are managers."""
        first = self.machines[0]
        first.docker("swarm", "init", "--advertise-addr", first.advertised)
        for number, machine in enumerate(self.machines[1:], 1):
            self.join(machine, first, "manager" if number < managers else "worker")

    def join(self, machine: Machine, manager: Machine, role: str) -> None:
        """Lets a machine join through a manager."""
        token = manager.docker("swarm", "join-token", "-q", role).stdout.strip()
        host = f"[{manager.advertised}]" if self.family == "ip6" else manager.advertised
        machine.docker("swarm", "join", "--token", token, f"{host}:2377")


@contextlib.contextmanager
def laboratory(waggle: str, count: int, engines: str = "alone", family: str = "ip") -> Iterator[Lab]:
    """Machines whose daemons run; after a failure, their logs stay. `engines` is for fixtures/docker/engine."""
    os.environ["PATH"] = f"{ROOT}/.build-tools/bin:{os.environ['PATH']}"
    missing = [name for name in ("dockerd", "docker", "busybox", "dig", "nft", "wg") if not shutil.which(name)]
    if os.geteuid() != 0 or missing or not os.access(waggle, os.X_OK):
        sys.exit(f"waggle: this needs root, the executable {waggle}, and the packages of `.ci/install peers`")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    lab = Lab(os.path.abspath(waggle), pathlib.Path(tempfile.mkdtemp(prefix="healing-")), engines)
    lab.family = family
    with contextlib.ExitStack() as stack:
        run("ip", "netns", "add", lab.middle)
        stack.callback(run, "ip", "netns", "delete", lab.middle)
        addresses = [f"address add {UPSTREAM}/24 dev br0", "address add 2001:db8::fe/64 dev br0 nodad"]
        for words in ("link add br0 type bridge", *addresses, "link set br0 up"):
            run("ip", "-n", lab.middle, *words.split())
        words_of_upstream = [sys.executable, str(ROOT / "fixtures/demo/upstream.py"), str(lab.work / "port"), UPSTREAM]
        upstream = subprocess.Popen(["nsenter", f"--net=/run/netns/{lab.middle}", *words_of_upstream, "53"])
        stack.callback(upstream.kill)
        for number in range(count):
            lab.machines.append(Machine(lab, number))
            stack.callback(lab.machines[-1].remove)
        for machine in lab.machines:
            machine.connect()
            machine.boot()
        try:
            yield lab
        except Failure as failure:
            print(f"FAILED: {failure}\nThe daemons' logs are in {lab.work}.", flush=True)
            if os.environ.get("HOLD"):
                print("The machines stay until this program gets SIGTERM.", flush=True)
                signal.pause()
            sys.exit(1)
    shutil.rmtree(lab.work)
