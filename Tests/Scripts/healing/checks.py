"""What has to hold once the faults are over. Each check raises `Failure`."""

import collections
import contextlib
import ctypes
import json
import os
import pathlib
import re
import socket
import time
from typing import Any

import zone
from machines import Failure, Lab, Machine, run, socket_in
from traffic import Talker, ask, spaces, virtual_ips
from workload import User

# The system call that copies a descriptor of another process; all architectures have this number.
PIDFD_GETFD = 438
# The first published port starts this thread, which stays.
RELAY_THREAD = collections.Counter(f"anon_inode:[{kind}]" for kind in ("eventpoll", "eventfd", "timerfd"))


def require(holds: object, text: str) -> None:
    """Fails with the text unless `holds`."""
    if not holds:
        raise Failure(text)


def everything(lab: Lab, user: User) -> None:
    """Checks the whole swarm."""
    manager = lab.machines[0]
    for node in manager.get("/nodes"):
        reach = node.get("ManagerStatus", {}).get("Reachability")
        is_well = node["Status"]["State"] == "ready" and (reach == "reachable") == (node["Spec"]["Role"] == "manager")
        require(is_well, f"node {node['Description']['Hostname']} is {node['Status']['State']} and {reach}")
    user.project.check()
    services = {item["ID"]: item for item in manager.get("/services") if "ReplicatedJob" not in item["Spec"]["Mode"]}
    tasks = [task for task in manager.get("/tasks") if task["DesiredState"] in ("ready", "running")]
    jobs = {task["ID"] for task in manager.get("/tasks") if "JobIteration" in task}
    tasks = [task for task in tasks if task.get("ServiceID") in services]
    pids = slots(lab, services, tasks, jobs)
    kinds = [services[task["ServiceID"]]["Spec"]["Name"] for task in tasks]
    names(services, [task for task, kind in zip(tasks, kinds) if kind not in ("wide", "ledger", "release")], pids)
    streams(manager, user)
    for sender in user.senders if "vault_echo" in kinds else []:
        sender.check()
    standalone(lab)
    zone.check(lab, services)
    user.releases.check(manager)
    user.ledger.check(manager)
    for machine in lab.machines:
        ports(lab, machine, services, tasks)
    for machine in user.managers:
        configs = {config["Spec"]["Name"] for config in machine.get("/configs")}
        wrong = (user.acknowledged - configs) | (user.removed & configs)
        require(not wrong, f"{machine.name} has lost the acknowledged writes of {wrong}")
    for machine in lab.machines:
        problems = machine.get("/waggle/v1/status")["problems"]
        require(not problems, f"{machine.name} has problems: {problems}")
        require(not machine.get("/info")["Swarm"]["Error"], f"docker info has an error on {machine.name}")
    findings = manager.get("/waggle/v1/swarm/doctor")["findings"]
    require(not findings, f"the doctor finds {findings}")


def pid_of(machine: Machine, container: str) -> int:
    """The first process of a container that runs."""
    return int(machine.get(f"/containers/{container}/json", of_engine=True)["State"]["Pid"])


def slots(lab: Lab, services: dict[str, Any], tasks: list[Any], jobs: set[str]) -> dict[str, int]:
    """Each slot has one task, each task one container, and there is no other; returns their processes."""
    for service in services.values():
        name, mode = service["Spec"]["Name"], service["Spec"]["Mode"]
        own = [task for task in tasks if task["ServiceID"] == service["ID"]]
        wanted = mode["Replicated"]["Replicas"] if "Replicated" in mode else len(lab.machines)
        states = [(task["Status"]["State"], task["Status"].get("Err", "")) for task in own]
        require(states == [("running", "")] * wanted, f"{name} should have {wanted} tasks: {states}")
        require(len({task.get("Slot") or task["NodeID"] for task in own}) == wanted, f"{name} has a slot twice")
    # A container that is kept has the label of its first task.
    owners = {task["Status"]["ContainerStatus"]["ContainerID"]: task["ID"] for task in tasks}
    pids = {}
    for machine in lab.machines:
        pids |= {own: pid_of(machine, own) for task, own in machine.tasks().items() if task not in jobs}
    wrong = pids.keys() ^ owners.keys()
    require(not wrong and len(owners) == len(tasks), f"containers and tasks differ in {wrong}")
    return {owners[container]: pid for container, pid in pids.items()}


def in_container(pid: int, *words: str) -> str:
    """The output of a busybox program in a container's network and mount namespaces."""
    return run("nsenter", "--target", pid, "--net", "--mount", "/bin/busybox", *words, timeout=4).stdout


def addresses(pid: int, name: str) -> set[str]:
    """What a container's resolver answers."""
    answer = in_container(pid, "nslookup", "-type=a", name + ".")
    return set(re.findall(r"^Address: ([\d.]+)$", answer, re.MULTILINE))


def names(services: dict[str, Any], tasks: list[Any], pids: dict[str, int]) -> None:
    """From each task, the names of its network lead to the tasks that run, and these answer."""
    networks: dict[str, dict[str, dict[str, str]]] = collections.defaultdict(lambda: collections.defaultdict(dict))
    for task in tasks:
        for attachment in task["NetworksAttachments"]:
            if not attachment["Network"]["Spec"].get("Ingress"):
                address = attachment["Addresses"][0].split("/")[0]
                networks[attachment["Network"]["ID"]][task["ServiceID"]][task["ID"]] = address
    for members in networks.values():
        for asker in (task for own in members.values() for task in own):
            for service, own in members.items():
                name = services[service]["Spec"]["Name"]
                found = addresses(pids[asker], f"tasks.{name}")
                require(found == set(own.values()), f"task {asker} finds {name} at {found}, not at {own}")
                for target in [] if name.endswith("echo") else [name, name, *found]:
                    in_container(pids[asker], "wget", "-qO-", f"http://{target}/")


def was_down(stream: Talker, user: User) -> bool:
    """Whether the managers have marked the server's node as down since the connection was opened."""
    node = user.managers[0].get(f"/tasks/{stream.answer}")["NodeID"]
    words = ["events", f"--since={stream.began}", f"--until={time.time()}", "-f", f"node={node}"]
    return any("state.new=down" in manager.docker(*words).stdout for manager in user.managers)


def streams(manager: Machine, user: User) -> None:
    """All networks of `wide` work, and a connection lasts until a task ends or its server's node is down."""
    running, addresses = spaces(manager, "wide"), virtual_ips(manager, "wide")
    for task, stream in user.streams[:]:
        if {task, stream.answer} <= running.keys() and not (stream.error and was_down(stream, user)):
            stream.check()
        else:
            stream.end.set()
            user.streams.remove((task, stream))
    for task, space in running.items():
        for address in addresses:
            ask(space, (address, 7))
        for address in user.dice.sample(addresses, 6 - sum(own == task for own, _ in user.streams)):
            user.streams.append((task, Talker(space, (address, 7))))


def standalone(lab: Lab) -> None:
    """Containers with a restart policy run once they have been started, and reach each other."""
    pids = {}
    for machine in lab.machines:
        for container in machine.get("/containers/json?all=1", of_engine=True):
            name = container["Names"][0][1:]
            if not name.startswith("alone-") or container["State"] == "created":
                continue
            # A removal that a fault has interrupted may have stopped it.
            config = machine.folder / "engine/data/containers" / container["Id"] / "config.v2.json"
            if container["State"] != "running" and json.loads(config.read_text())["HasBeenManuallyStopped"]:
                continue
            require(container["State"] == "running", f"{name} is {container['Status']}")
            pids[name] = pid_of(machine, container["Id"])
    for pid in pids.values():
        for name in pids:
            in_container(pid, "wget", "-qO-", f"http://{name}/")


def ports(lab: Lab, machine: Machine, services: dict[str, Any], tasks: list[Any]) -> None:
    """Every published port answers at the machine, again and again, for a client on another one."""
    client = lab.machines[lab.machines.index(machine) - 1]
    for service in services.values():
        count = sum(task["ServiceID"] == service["ID"] for task in tasks)
        for port in service["Endpoint"].get("Ports", []) * 3 * count:
            target = (machine.address, port["PublishedPort"])
            if port["Protocol"] == "tcp":
                client.fetch(*target)
                continue
            with socket_in(f"/run/netns/{client.space}", socket.SOCK_DGRAM) as udp:
                try:
                    udp.settimeout(2)
                    udp.sendto(b"ping", target)
                    udp.recv(9)
                except OSError as error:
                    raise Failure(f"UDP at {target}: {error}") from error


def descriptors(machine: Machine) -> collections.Counter[str]:
    """The daemon's descriptors by kind; a file is its own kind."""
    assert machine.daemon is not None
    kinds: collections.Counter[str] = collections.Counter()
    for link in pathlib.Path(f"/proc/{machine.daemon.pid}/fd").iterdir():
        try:
            kinds[re.sub(r":\[\d+\]", "", os.readlink(link))] += 1
        except FileNotFoundError:
            continue
    return kinds


def megabytes(machine: Machine) -> int:
    """The daemon's own memory."""
    assert machine.daemon is not None
    status = pathlib.Path(f"/proc/{machine.daemon.pid}/status").read_text()
    return int(status.partition("RssAnon:")[2].split()[0]) >> 10


def memory_levels_off(lab: Lab, rounds: list[list[int]], has_had_all_roles: bool) -> None:
    """No daemon's peak in the last third of the rounds is far above the highest one before, or above its own."""
    split = len(rounds) * 2 // 3
    for machine, sizes in zip(lab.machines, zip(*rounds)):
        earlier = max(sizes[:split]) if has_had_all_roles else max(map(max, rounds[:split]))
        require(max(sizes[split:]) <= earlier * 1.25, f"the memory of {machine.name} keeps growing, in MB: {sizes}")


def sockets(machine: Machine) -> list[str]:
    """The daemon's sockets with their addresses, in whichever namespace they are."""
    assert machine.daemon is not None
    found, process = [], os.pidfd_open(machine.daemon.pid)
    for number in os.listdir(f"/proc/{machine.daemon.pid}/fd"):
        with contextlib.suppress(OSError):
            if not os.readlink(f"/proc/{machine.daemon.pid}/fd/{number}").startswith("socket:"):
                continue
            if (copy := ctypes.CDLL(None).syscall(PIDFD_GETFD, process, int(number), 0)) >= 0:
                with socket.socket(fileno=copy) as one:
                    found.append(f"{number} {one.family.name} {one.type.name} {one.getsockname()!r}")
                    found[-1] += f" to {one.getpeername()!r}"
    os.close(process)
    return found


def nothing_left(machine: Machine, before: collections.Counter[str]) -> None:
    """A machine that has left its swarm is as it was before it joined."""
    left = {
        "containers": [item["Names"] for item in machine.get("/containers/json?all=1", of_engine=True)],
        "interfaces": machine.links(),
        "namespaces": machine.namespaces(),
        "rules": [line for line in machine.inside("nft", "list", "tables").splitlines() if "waggle" in line],
        "secrets": [str(path) for path in machine.runtime.rglob("*")],
        "hosts files": [path.name for path in machine.state.glob("hosts/*")],
        "files": [path.name for path in machine.state.iterdir() if path.name.startswith("cluster")],
        "mounts": re.findall(rf" ({machine.folder}/(?:run|state)/\S+)", pathlib.Path("/proc/mounts").read_text()),
        "descriptors": dict(descriptors(machine) - before - RELAY_THREAD),
    }
    left = {kind: items for kind, items in left.items() if items}
    if "descriptors" in left:
        left["all its sockets"] = sockets(machine)
    require(not left, f"{machine.name} has left {left}")
