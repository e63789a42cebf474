"""The commands of a swarm of two nodes, beside Docker's swarm, Compose and tar."""

import json
import os
import pathlib
import statistics
import subprocess
import time
from collections.abc import Callable
from typing import Any

from machines import ROOT, Machine, laboratory, run, until
from rows import Bench, Client, call, cpu, seconds


def machines(bench: Bench) -> tuple[Machine, Machine, Machine]:
    """Waggle's manager and worker, and Docker's swarm of one node, whose engine is like the manager's."""
    if not bench.lab:
        bench.lab = bench.enter_context(laboratory(bench.waggle, 3, "networks"))
        worker, manager, peer = bench.lab.machines
        peer.stop()
        peer.socket = peer.engine_socket
        for machine in (manager, peer):
            machine.docker("swarm", "init", "--advertise-addr", machine.address)
        bench.lab.join(worker, manager, "worker")
        (bench.work / "config.json").write_text(json.dumps({"cliPluginsExtraDirs": [f"{ROOT}/.build-tools/bin"]}))
        os.environ.update(DOCKER_CONFIG=str(bench.work), DOCKER_HOST=f"unix://{manager.socket}")
    worker, manager, peer = bench.lab.machines
    bench.socket = str(manager.socket)
    return manager, worker, peer


def spec(name: str, image: str, replicas: int = 0, **more: object) -> dict[str, Any]:
    task = {"ContainerSpec": {"Image": image}, "Placement": {"Constraints": ["node.hostname==none"]}}
    return {"Name": name, "TaskTemplate": task, "Mode": {"Replicated": {"Replicas": replicas}}} | more


def clear(*clients: Client) -> None:
    for client in clients:
        for service in client("GET", "/services"):
            client("DELETE", f"/services/{service['ID']}")
        until(120, lambda: not client("GET", "/tasks"))


def writes(bench: Bench, manager: Machine, count: int) -> dict[str, float]:
    """The manager's CPU for one write after a pause, among services that wait for a node."""
    client = Client(manager.socket)
    for number in range(count):
        ports = [{"TargetPort": 80, "PublishedPort": 10_000 + number}] if number % 10 == 0 else []
        labels = {"com.docker.stack.namespace": f"stack{number // 10}"}
        client("POST", "/services/create", spec(f"s{number}", "box:1", 1, Labels=labels, EndpointSpec={"Ports": ports}))
    time.sleep(6)
    kinds: dict[str, Callable[[int], object]] = {
        "a service": lambda n: client("POST", "/services/create", spec(f"more{n}", "box:1")),
        "a network": lambda n: client("POST", "/networks/create", {"Name": f"{bench.word()}{n}", "Driver": "overlay"}),
        "a port": lambda n: client(
            "POST",
            "/services/create",
            spec(f"port{n}", "box:1", EndpointSpec={"Ports": [{"TargetPort": 80, "PublishedPort": 20_000 + n}]}),
        ),
        "an endpoint": lambda n: client(
            "POST", "/waggle/v1/endpoints", {"network": "own", "name": f"e{n}", "ip": f"10.99.0.{n + 1}", "ttl": 60}
        ),
    }
    assert manager.daemon
    costs = {}
    for kind, write in kinds.items():
        # A periodic check falls into some rounds.
        costs[kind] = statistics.median(
            cpu(manager.daemon.pid, lambda: (write(number), time.sleep(0.1))) for number in range(40)
        )
    return costs


def services(bench: Bench) -> None:
    count = bench.size(100, 1000, "services")
    manager, _, peer = machines(bench)
    clients = Client(manager.socket), Client(peer.socket)
    for kind, image in (
        ("a registry's image", "registry.invalid/app:1@sha256:" + "1" * 64),
        ("a local build", "box:1"),
    ):
        clear(*clients)
        specs = [spec(f"{bench.word()}{number}", image) for number in range(count)]
        own, other = (
            seconds(lambda: [client("POST", "/services/create", each) for each in specs]) for client in clients
        )
        bench.add(
            f"creating services of {kind}", own, "dockerd", other, goal=1.5, ceiling=2.5 if image == "box:1" else 1.8
        )
    name, stack = specs[0]["Name"], bench.folder() / "stack.json"
    described = {f"s{number}": {"image": "box:1", "deploy": {"replicas": 0}} for number in range(count // 10)}
    stack.write_text(json.dumps({"version": "3.8", "services": described}))
    deploy = ["stack", "deploy", "-d", "--resolve-image", "never", "-c", str(stack)]
    for work in ("docker stack deploy", "docker stack deploy, again"):
        ours, theirs = iter("abcde"), iter("abcde")
        bench.pair(
            work,
            lambda: manager.docker(*deploy, next(ours)),
            "dockerd",
            lambda: peer.docker(*deploy, next(theirs)),
            ceiling=1.5,
        )
    reads = ["service ls", f"service ps {name}", f"service inspect {name}", "node ls", "network ls", "stack ls", "info"]
    for line in [*reads, f"service scale -d {name}=0"]:
        work = "docker " + " ".join(line.split()[:2])
        bench.pair(work, lambda: manager.docker(*line.split()), "dockerd", lambda: peer.docker(*line.split()))
    bench.add(
        "waggle doctor",
        statistics.median(
            seconds(lambda: run(bench.waggle, "doctor", "--socket", bench.socket, check=False)) for _ in range(5)
        ),
        "the goal",
        0.4,
        goal=1,
    )
    bench.add("what waggle ui shows", seconds(lambda: clients[0]("GET", "/waggle/v1/swarm/overview")))
    bench.add("waggle plan", seconds(lambda: run(bench.waggle, "plan", "service", "scale", f"{name}=1", check=False)))
    job = ["--mode=replicated-job", "--label=waggle.schedule=@yearly", "--name=report"]
    manager.docker("service", "create", "-d", "--no-resolve-image", *job, "box:1", "sleep", "0")
    bench.command("jobs", 5)
    bench.command("jobs run report")
    bench.command("rebalance")
    files, journal = bench.folder(), manager.state / "cluster/log"
    (files / "key").touch(0o600)
    (files / "key").write_bytes(bench.dice.randbytes(32))
    bench.command(f"backup {files}/backup --key-file {files}/key")
    bench.command(f"import save {files}/saved --from {peer.socket} --key-file {files}/key")
    run("cp", "-a", journal, files / "journal")
    bench.command(f"journal verify {files}/journal")
    bench.command(f"journal dump {files}/journal")
    bench.command(f"journal backup {files}/journal {files}/log --key-file {files}/key")
    bench.command(f"journal restore {files}/log {files}/restored --key-file {files}/key")
    clear(*clients)
    if bench.is_large:
        few = writes(bench, manager, count // 10)
        clear(clients[0])
        for kind, cost in writes(bench, manager, count).items():
            bench.add(f"CPU for {kind}", cost, "among a tenth of them", few[kind], goal=1.5, noise=0)
        clear(clients[0])


def projects(bench: Bench) -> None:
    count, folder = bench.size(1, 10, "services"), bench.folder()
    _, _, peer = machines(bench)
    service: dict[str, object] = {"image": "box:1", "command": "sleep 9999", "stop_signal": "SIGKILL"}
    service |= {"restart": "always", "volumes": [f"{folder}:/files:ro"]}

    def write(**more: object) -> None:
        changed = service | {"environment": {"RELEASE": bench.word()}} | more
        described = {"name": folder.name.replace("_", "x"), "services": {f"s{n}": changed for n in range(count)}}
        (folder / "compose.yaml").write_text(json.dumps(described))

    def times(line: str, other: str) -> tuple[float, float]:
        compose = ["docker", "-H", f"unix://{peer.socket}", "compose", *other.split()]
        return seconds(lambda: bench.run(line, cwd=folder)), seconds(lambda: call(*compose, cwd=folder))

    rounds: dict[str, list[tuple[float, float]]] = {}
    check = {"test": "cat /etc/hostname", "interval": "1s"}
    for _ in range(3):
        for work in ("waggle deploy with health checks", "waggle deploy of a change with health checks"):
            write(healthcheck=check)
            rounds.setdefault(work, []).append(times("deploy", "up --wait"))
        rounds.setdefault("waggle deploy without a change", []).append(times("deploy", "up --wait"))
        rounds.setdefault("waggle project down", []).append(times("project down", "down"))
    write()
    times("deploy", "up --wait")
    for _ in range(5):
        rounds.setdefault("waggle project restart", []).append(times("project restart", "restart"))
        rounds.setdefault("waggle project stop", []).append(times("project stop", "stop"))
        rounds.setdefault("waggle project start", []).append(times("project start", "start"))
    for work, pairs in rounds.items():
        own, other = (statistics.median(side) for side in zip(*pairs))
        goal = 1.0 if "checks" in work else 1.5 if "start" in work else 1.2
        bench.add(work, own, "Compose", other, goal=goal, ceiling=1.9 if count == 1 and "stop" in work else 0)
    pairs = []
    for _ in range(4):
        write(healthcheck=check)
        bench.run("deploy", cwd=folder)
        write(healthcheck=check)
        pairs.append([seconds(lambda: bench.run(line, cwd=folder)) for line in ("deploy", "project rollback")])
    changed, back = (statistics.median(side) for side in zip(*pairs))
    bench.add("waggle project rollback", back, "a deploy", changed, goal=1.0)
    bench.command("project history", cwd=folder)
    times("project down", "down")


def volumes(bench: Bench) -> None:
    count, name, work = bench.size(200, 200_000, "small files"), bench.word(), bench.folder()
    manager, worker, _ = machines(bench)
    words = [
        "-q",
        "--no-resolve-image",
        "--update-monitor=100ms",
        "--stop-signal=KILL",
        f"--mount=source={name},target=/data",
    ]
    manager.docker("service", "create", *words, "--name", name, "box:1", "sleep", "9999")
    home, other = (manager, worker) if manager.tasks() else (worker, manager)
    files = pathlib.Path(home.get(f"/volumes/{name}", of_engine=True)["Mountpoint"])
    for number in range(count):
        (files / f"d{number % (count // 200)}").mkdir(exist_ok=True)
        (files / f"d{number % (count // 200)}/{bench.word()}{number}").write_bytes(
            bench.dice.randbytes(bench.dice.randint(1, 4000))
        )

    def shell(line: str) -> float:
        call("sync")
        return seconds(lambda: call("bash", "-ec", line, cwd=work))

    def compare(command: str, words: str, peer: str, line: str, **limits: float) -> None:
        plain, own = (
            shell(line),
            shell(f"WAGGLE_SOCKET={bench.socket} {bench.waggle}{command.removeprefix('waggle')} {words}"),
        )
        # With few files, the time is that of the task's stop and start and of the engine's calls, which tar lacks.
        bench.add(command, own, *((peer, plain) if bench.is_large else ()), **limits)

    copy = f"mkdir copy; tar -C {files} -c . | tar -C copy -x; sync -f copy"
    compare("waggle volume move", f"{name}.1 {other.name}", "tar | tar", copy, goal=1.7, ceiling=2.2)
    export = f"--live --node {other.name} {name} > own.tar"
    compare("waggle volume export", export, "tar", "tar -C copy -c . | cat > plain.tar", goal=1.5, ceiling=3)
    unpack = "mkdir again; cat own.tar | tar -C again -x; sync -f again"
    compare("waggle volume import", f"{name}2 --node {worker.name} < own.tar", "tar", unpack, goal=1.5)
    bench.command("volume ls", 5)
    bench.command("volume default", 5)
    manager.docker("service", "rm", name)
    until(60, lambda: not other.tasks())


def logs(bench: Bench) -> None:
    count, name = bench.size(100, 100_000, "lines"), bench.word()
    manager, worker, _ = machines(bench)
    script = f"busybox seq {count} | busybox sed 's/^/GET {bench.word()}.html 200, request /'; sleep 9999"
    words = [
        "-q",
        "--no-resolve-image",
        "--update-monitor=100ms",
        "--stop-signal=KILL",
        "--constraint=node.role==worker",
    ]
    manager.docker("service", "create", *words, "--name", name, "box:1", "sh", "-c", script)
    (container,) = worker.tasks().values()
    own = ["docker", "-H", f"unix://{manager.socket}", "service", "logs", name]
    engine = ["docker", "-H", f"unix://{worker.engine_socket}", "logs", container]
    until(60, lambda: call(*own).count(b"\n") == count)

    def read(line: list[str]) -> None:
        subprocess.run(line, stdout=subprocess.DEVNULL, check=True)

    bench.pair(
        "docker service logs of another node",
        lambda: read(own),
        "its engine",
        lambda: read(engine),
        9,
        goal=1.3,
        ceiling=2.2,
    )
    manager.docker("service", "rm", name)
    until(60, lambda: not worker.tasks())
