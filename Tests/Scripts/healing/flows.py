#!/usr/bin/env python3
"""Checks on two nodes that traffic outlasts what happens beside it.

usage: flows.py EXECUTABLE [CHECK...]

The nodes begin with the executable EARLIER, if that is set. SEED chooses the commands. Root only.
"""

import os
import pathlib
import random
import shutil
import signal
import socket
import sys
import time

sys.dont_write_bytecode = True

import zone
from checks import require, sockets
from machines import Failure, Lab, laboratory, run, socket_in, until
from traffic import Caller, Talker, ask, create_teller, first_space, spaces, virtual_ips

ON_MANAGER, ON_WORKER = "--constraint=node.role==manager", "--constraint=node.role==worker"


class Flows:
    """A client on the manager, and a server with a published port on the worker."""

    def __init__(self, lab: Lab, waggle: str) -> None:
        self.lab, self.waggle, (self.manager, self.worker) = lab, waggle, lab.machines
        self.docker, self.outside = self.manager.docker, f"/run/netns/{lab.middle}"
        lab.form(managers=1)
        self.docker("swarm", "update", "--dispatcher-heartbeat=30s")
        self.docker("network", "create", "-d", "overlay", "--subnet=10.30.0.0/24", "shop")
        create_teller(self.manager, "client", "--network=shop", ON_MANAGER)
        create_teller(self.manager, "server", "--network=shop", "-p=8080:7", "--cap-add=NET_ADMIN", ON_WORKER)
        self.client, self.server = first_space(self.manager, "client"), first_space(self.manager, "server")
        direct = self.inside("ip -br address show to 10.30.0.0/24").split()[2].split("/")[0]
        self.routes = [(self.client, (address, 7)) for address in (*virtual_ips(self.manager, "server"), direct)]
        self.routes.append((self.outside, (self.manager.address, 8080)))
        until(60, self.connect)

    def inside(self, command: str) -> str:
        """Runs a command in the server's network namespace."""
        return run("nsenter", f"--net={self.server}", "sh", "-ec", command).stdout

    def connect(self) -> None:
        """New connections reach the server in each way."""
        for route in self.routes:
            ask(*route, timeout=1)

    def restart(self) -> None:
        """Running containers get the rules of a new daemon, and no connection is lost."""
        talkers = [Talker(*route) for route in self.routes]
        callers = [Caller(space, [target]) for space, target in self.routes]
        self.lab.waggle = self.waggle
        for machine in self.lab.machines:
            machine.stop()
            machine.start()
            time.sleep(3)
        until(30, lambda: "translate" in self.inside("nft list table ip waggle"))
        require("lookup 100" not in self.inside("ip rule"), "the earlier routing rules are left")
        for machine in self.lab.machines:
            require(
                "incomplete" not in (machine.folder / "log").read_text(), f"{machine.name} could not load all rules"
            )
        lost = [why for caller in callers for why in caller.stop()]
        require(not lost, f"connections were lost: {lost}")
        for talker in talkers:
            talker.check()
            talker.end.set()

    def silence(self) -> None:
        """Connections go on while gossip takes the server's node for dead."""
        talkers = [Talker(*route) for route in self.routes]
        assert self.worker.daemon
        self.worker.daemon.send_signal(signal.SIGSTOP)
        try:
            members = "/waggle/v1/members"
            until(60, lambda: "dead" in [member["state"] for member in self.manager.get(members)], pause=0.5)
            time.sleep(2)
            for talker in talkers:
                talker.check()
        finally:
            self.worker.daemon.send_signal(signal.SIGCONT)
        until(60, self.connect)
        for talker in talkers:
            talker.check()
            talker.end.set()

    def datagrams(self) -> None:
        """Senders with one socket reach the current task after any commands."""
        dice = random.Random(int(os.environ.get("SEED", "1")))
        senders = [Talker(self.outside, (machine.address, 5140), socket.SOCK_DGRAM) for machine in self.lab.machines]
        # These send before a service has the address.
        early = {ip: Talker(self.client, (ip, 7), socket.SOCK_DGRAM) for ip in (f"10.30.0.{n}" for n in range(5, 30))}
        update = ("service", "update", "-d", "--no-resolve-image", "log")
        pairs = [
            ("--replicas=0", "--replicas=2"),
            ("--publish-rm=target=7,protocol=udp", "--publish-add=5140:7/udp"),
            ("--force", "--replicas=1"),
        ]
        for turn, pair in enumerate([None, *dice.sample([None, *pairs], 4)]):
            if turn > 0:
                self.docker(*((*update, pair[0]) if pair else ("service", "rm", "log")))
            time.sleep(dice.uniform(0.5, 3))
            if pair:
                self.docker(*update, pair[1])
            else:
                create_teller(self.manager, "log", "--network=shop", "-p=5140:7/udp", "--update-parallelism=0")
            first_space(self.manager, "log")
            for sender in [*senders, early[virtual_ips(self.manager, "log")[0]]]:
                until(25, lambda: sender.check() in spaces(self.manager, "log"))
        for sender in [*senders, *early.values()]:
            sender.end.set()
        self.docker("service", "rm", "log")

    def routing(self) -> None:
        """A task's own routing tables, and the rules of wg-quick, leave its port working and keep their order."""
        self.inside("ip route add local 0.0.0.0/0 dev lo table 100")
        self.inside("ip link add vpn up type veth; ip route add default dev vpn table 51820")
        self.inside("ip rule add not fwmark 51820 table 51820; ip rule add table main suppress_prefixlength 0")
        until(5, self.connect)
        require("dev vpn" in self.inside("ip route get 198.51.100.1"), "the task's traffic leaves its VPN")
        self.inside("ip rule flush; ip rule add pref 32766 table main; ip route flush table 924453")
        until(5, self.connect)

    def firewall(self) -> None:
        """The rules that a task's firewall removes come back, and what it drops stays dropped."""
        chain = "chain ip own in { type filter hook input priority 0; ip saddr 10.30.0.0/24 tcp dport 7 drop; }"
        self.inside(f"nft 'flush ruleset; add table ip own; add {chain}'")
        until(10, lambda: self.inside("nft list tables").count("waggle") == 4)
        address = virtual_ips(self.manager, "client")[0]
        require(address in self.inside("busybox nslookup -type=a client. 127.0.0.11"), "there is no DNS")
        ask(self.server, (address, 7))
        ask(*self.routes[-1])
        try:
            answer = ask(*self.routes[0], timeout=1)
        except Failure:
            answer = ""
        require(not answer, "the task's firewall no longer drops")
        self.inside("nft delete table ip own")

    def programs(self) -> None:
        """No program runs for each network or container: at a restart, for a 17th backend, or for a new task."""
        folder, path = self.lab.work / "bin", os.environ["PATH"]
        folder.mkdir()
        for name in ("ip", "nft", "bridge", "iptables"):
            line = "$(stat -Lc %i /proc/self/ns/net)"
            (folder / name).write_text(f'#!/bin/sh\necho {line} >> {folder}/log\nexec {shutil.which(name)} "$@"\n')
            (folder / name).chmod(0o755)
        self.worker.stop()
        os.environ["PATH"] = f"{folder}:{path}"
        self.worker.start()
        os.environ["PATH"] = path
        words = [
            "--name=many",
            "--replicas=17",
            "--network=shop",
            ON_MANAGER,
            "--stop-signal=KILL",
            "box:1",
            "sleep",
            "999",
        ]
        self.docker("service", "create", "-d", "--no-resolve-image", *words)
        until(180, lambda: "mod 17" in self.inside("nft list chain ip waggle draw"), pause=0.5)
        others = [self.server, *(f"/run/netns/{name}" for name in self.worker.namespaces())]
        places = (folder / "log").read_text().split()
        count = sum(places.count(str(pathlib.Path(space).stat().st_ino)) for space in others)
        require(places and count == 0, f"{count} programs ran in containers and networks")
        self.docker("service", "rm", "many")
        for number in range(50):
            self.docker("network", "create", "-d", "overlay", f"n{number}")
        (folder / "log").write_text("")
        create_teller(self.manager, "wide", ON_WORKER, *(f"--network=n{number}" for number in range(50)))
        first_space(self.manager, "wide")
        count = len((folder / "log").read_text().split())
        require(count < 50, f"{count} programs ran for 50 new networks")
        self.docker("service", "rm", "wide")

    def occupied(self) -> None:
        """A UDP port that another program has over IPv6 is a problem, and leaves no socket open."""
        with socket_in(f"/run/netns/{self.worker.space}", socket.SOCK_DGRAM, socket.AF_INET6) as rival:
            rival.bind(("::1", 8099))
            create_teller(self.manager, "rival", "--replicas=0", "-p=8099:7/udp")
            until(30, lambda: "does not answer over IPv6" in str(self.worker.get("/waggle/v1/status")["problems"]))
            unbound = "AF_INET6 SOCK_DGRAM ('::', 0,"
            until(5, lambda: require(unbound not in str(sockets(self.worker)), "a socket without a port is open"))
        self.docker("service", "rm", "rival")

    def notes(self) -> None:
        """A manager that has missed the news of a node's new port lists that node soon, and then gossip rests."""

        def listed(service: str) -> bool:
            found = zone.ask(self.lab, self.manager.address, f"{service}.{zone.NAME}", "A")
            return found == {self.manager.address, self.worker.address}

        def rests() -> bool:
            counts = []
            for pause in (11, 0):
                metrics = self.manager.fetch("127.0.0.1", 9353, "/metrics").splitlines()
                counts.append([line for line in metrics if line.startswith("waggle_gossip_exchanges_total")])
                time.sleep(pause)
            return counts[0] == counts[1] != []

        # Probes are shorter than a note, or go on over TCP.
        rule = f"ip daddr {self.manager.address} udp dport 7946 udp length > 130 drop"
        nft = ["nsenter", f"--net={self.outside}", "nft"]
        run(*nft, f"table bridge notes {{ chain forward {{ type filter hook forward priority 0; {rule}; }}; }}")
        create_teller(self.manager, "news", "-p=8098:7", ON_MANAGER)
        first_space(self.manager, "news")
        time.sleep(4)
        run(*nft, "delete table bridge notes")
        until(25, lambda: listed("news"), pause=0.5)
        until(30, rests)
        self.docker("service", "rm", "news")

    def addresses(self) -> None:
        """A network says in time that it fills up, and the tasks of a lost node do not count as running."""

        def problems() -> str:
            return str(self.manager.get("/waggle/v1/status")["problems"])

        self.docker("swarm", "update", "--dispatcher-heartbeat=2s")
        self.docker("network", "create", "-d", "overlay", "--subnet=10.31.0.0/28", "tight")
        create_teller(self.manager, "web", "--network=tight", "--replicas=3", ON_WORKER)
        until(60, lambda: len(spaces(self.manager, "web")) == 3)
        for free in range(7, -1, -1):
            create_teller(self.manager, f"idle{free}", "--network=tight", "--replicas=0")
            until(
                9, lambda: f'addresses{{network="tight"}} {free}' in self.manager.fetch("127.0.0.1", 9353, "/metrics")
            )
            require(("tight is filling up" in problems()) == (free < 5), f"with {free} free addresses: {problems()}")
        require("filling up" in str(self.manager.get("/waggle/v1/swarm/doctor")), "the doctor does not say it")
        create_teller(self.manager, "late", "--network=tight")
        until(9, lambda: "tight" in self.docker("service", "ps", "--no-trunc", "late").stdout)
        talker = Talker(*self.routes[0])
        self.worker.ip("link", "set", "eth0", "down")
        until(150, lambda: " 0/3 " in self.docker("service", "ls", "-f", "name=web").stdout, pause=1)
        require('tasks{state="unknown"} 4' in self.manager.fetch("127.0.0.1", 9353, "/metrics"), "they still count")
        page = self.manager.get("/waggle/v1/swarm/overview")
        counts = [service["running"] for service in page["services"] if service["name"] == "web"]
        require(counts == [0] and page["nodes"][1]["tasks"].get("unknown") == 4, f"the page has {page}")
        until(150, lambda: not talker.is_alive())


CHECKS = ["restart", "silence", "datagrams", "routing", "firewall", "programs", "occupied", "notes", "addresses"]

if __name__ == "__main__":
    if len(sys.argv) < 2 or not set(sys.argv[2:]) <= set(CHECKS):
        sys.exit(__doc__)
    os.environ["WAGGLE_DNS_EXTERNAL_ZONE"] = zone.NAME
    with laboratory(os.environ.get("EARLIER", sys.argv[1]), 2) as machines:
        flows = Flows(machines, os.path.abspath(sys.argv[1]))
        for check in sys.argv[2:] or CHECKS:
            began = time.monotonic()
            getattr(flows, check)()
            print(f"ok {time.monotonic() - began:.0f} s: {getattr(flows, check).__doc__}", flush=True)
