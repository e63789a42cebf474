#!/usr/bin/python3
"""Compares the DNS answers in containers of two swarms whose names collide with an upstream's.

usage: compare.py SEED DOCKER-SOCKET WAGGLE-SOCKET
"""

import collections
import concurrent.futures
import ctypes
import json
import random
import socket
import subprocess
import sys
import threading
import time
import zlib

import dns.flags
import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset

RECORDS = {
    "A": "198.51.100.{}",
    "AAAA": "2001:db8::{}",
    "CNAME": "c{}.test.",
    "MX": "{} mail.test.",
    "NS": "ns{}.test.",
    "SOA": "ns.test. me.test. {} 1 1 1 0",
    "TXT": "t{}",
    "SRV": "1 1 {} s.test.",
    "PTR": "p{}.test.",
    "CAA": '0 issue "ca{}"',
    "HTTPS": "1 h{}.test.",
    "ANY": "t{}",
}
WORDS = "net org com app dev internal local corp example www db mail".split()
seed = int(sys.argv[1])
dice = random.Random(seed)
forwarded = set()


def upstream(server):
    """Has most names with every type, and validates half of them."""
    while True:
        wire, client = server.recvfrom(4096)
        query = dns.message.from_wire(wire)
        name, kind = query.question[0].name.to_text(True).lower(), dns.rdatatype.to_text(query.question[0].rdtype)
        forwarded.add((name, kind))
        number = zlib.crc32(f"{seed} {name}".encode())
        reply = dns.message.make_response(query, recursion_available=True)
        if number % 2 and (query.flags & dns.flags.AD or query.ednsflags & dns.flags.DO):
            reply.flags |= dns.flags.AD
        if number % 7 == 0:
            reply.set_rcode(dns.rcode.NXDOMAIN)
        else:
            data = RECORDS[kind].format(number % 251)
            reply.answer.append(dns.rrset.from_text(name + ".", 0, "IN", kind.replace("ANY", "TXT"), data))
        server.sendto(reply.to_wire(), client)


def domain(least=1):
    return ".".join(
        dice.choices(WORDS, k=dice.randint(least, 2))
        + dice.choices([*WORDS, "localhost", "onion"], k=dice.randint(0, 1))
    )


networks = dice.sample(WORDS, 3)
stack, search = dice.choice(WORDS), domain()
services = {}
for place, word in enumerate(dice.sample(WORDS, 4)):
    services[f"{stack}_{word}" if place % 2 else word] = {
        "networks": networks if place == 0 else dice.sample(networks, dice.randint(1, 2)),
        "aliases": [domain(2)] + [word] * (place % 2),
        "host": domain(),
        "replicas": [1, 2, 0, 1][place],
        "mode": dice.choice(["vip", "dnsrr"]),
    }


def names_of(service):
    return {service, *services[service]["aliases"]}


def under(names, some):
    return set(names) | {f"{name}.{network}" for name in names for network in some}


def known(asker, names):
    """The names that a function gives for each service, as a task of `asker` may write them."""
    shared = {name: set(spec["networks"]) & set(services[asker]["networks"]) for name, spec in services.items()}
    return {each for name in services if shared[name] for each in under(names(name), shared[name])}


class Swarm:
    def __init__(self, host):
        self.host, self.owners, self.pids = host, {}, {}
        for place, network in enumerate(networks):
            self.docker("network", "create", "-d", "overlay", "--subnet", f"10.50.{place}.0/26", network)
        for name, spec in services.items():
            aliases = "".join(f",alias={alias}" for alias in spec["aliases"])
            words = [f"--network=name={network}{aliases}" for network in spec["networks"]]
            words += [f"--label=com.docker.stack.namespace={stack}"] * ("_" in name)
            words += f"--replicas {spec['replicas']} --endpoint-mode {spec['mode']} --hostname {spec['host']}".split()
            words += f"--dns-search {search} -d --no-resolve-image --stop-signal KILL box:1 sleep 999".split()
            self.docker("service", "create", "--name", name, *words)
        self.wait(lambda: self.docker("service", "ps", "--format={{.CurrentState}}", *services).count("Running") == 4)
        for name in services:
            for vip in json.loads(self.docker("service", "inspect", name))[0]["Endpoint"].get("VirtualIPs", []):
                self.own(vip["Addr"], name)
            for task in self.docker("service", "ps", "-q", "-f", "desired-state=running", name).split():
                task = json.loads(self.docker("inspect", task))[0]
                self.pids[name] = task["Status"]["ContainerStatus"]["PID"]
                for attachment in task["NetworksAttachments"]:
                    self.own(attachment["Addresses"][0], f"{name}.{task['Slot']}")

    def own(self, address, owner):
        self.owners[address.split("/")[0]] = f"{owner} on {networks[int(address.split('.')[2])]}"

    def docker(self, *words):
        return subprocess.check_output(["docker", "-H", self.host, *words], text=True, timeout=120)

    def wait(self, is_done):
        end = time.monotonic() + 120
        while not is_done():
            assert time.monotonic() < end, f"{self.host} does not settle"
            time.sleep(0.3)

    def ask(self, asker, queries):
        """The code, the records and the AD flag of each reply; the thread stays in the task's namespace."""
        with open(f"/proc/{self.pids[asker]}/ns/net") as namespace:
            assert ctypes.CDLL(None).setns(namespace.fileno(), 0) == 0
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            client.settimeout(10)
            for wire in queries:
                client.sendto(wire, ("127.0.0.11", 53))
                reply = dns.message.from_wire(client.recv(4096))
                records = sorted(self.owners.get(str(data), str(data)) for each in reply.answer for data in each)
                yield reply.rcode(), records, bool(reply.flags & dns.flags.AD)

    def remove(self):
        self.docker("service", "rm", *services)
        self.wait(lambda: not self.docker("ps", "-aq"))
        words = ["docker", "-H", self.host, "network", "rm", *networks]
        self.wait(
            lambda: subprocess.run(words, capture_output=True)
            and not set(networks) & set(self.docker("network", "ls", "--format={{.Name}}").split())
        )


def difference(asker, name, kind, theirs, ours):
    """The row of the manual that allows other records."""
    is_address, labels = kind in ("A", "AAAA", "MX", "ANY"), name.split(".")
    idle = known(asker, lambda each: [] if services[each]["replicas"] else names_of(each))
    local = known(asker, lambda each: [*names_of(each), *[services[each]["host"]] * services[each]["replicas"]])
    own = known(asker, lambda each: names_of(each) if "_" in each and "_" in asker else [])
    is_tasks = labels[0] == "tasks" and (
        len(labels) == 2 or name.endswith(tuple("." + n for n in services[asker]["networks"]))
    )
    rows = {
        "the address of a service without a healthy task": is_address and name.removeprefix("tasks.") in idle,
        "a stopped service's name under a search domain": ours[:2] == (3, [])
        and kind in ("A", "AAAA")
        and name.removeprefix("tasks.").removesuffix(f".{search}") in idle,
        "`tasks.NAME`": is_tasks and not ours[1] and " on " not in str(theirs),
        "a reverse name in a network's subnet": name.startswith("62.") and not ours[1],
        "the address of `localhost`": labels[-1] == "localhost"
        and ours[1] in (["127.0.0.1"], ["::1"])
        and name not in local,
        "ANY for a local name": kind == "ANY" and name.removeprefix("tasks.") in local,
        "two stacks have a `db`": kind == "A" and name.removeprefix("tasks.") in own and f"{stack}_" in str(ours),
        "another type of a local name": theirs[0] == 3
        and ours[:2] == (0, [])
        and (name.removeprefix("tasks.") in local or labels[-1] == "localhost"),
    }
    return next((row for row, fits in rows.items() if fits), None)


def questions():
    names = {each for name in services for each in [*names_of(name), services[name]["host"]]}
    names = under(names, [*networks, search]) | {*networks, stack, search}
    above = {name.split(".", cut)[-1] for name in names for cut in range(5)}
    labels = ["tasks", "ns", "1", "_acme-challenge", "_tcp", "_ldap._tcp", *WORDS[:2]]
    below = {f"{label}.{name}" for name in sorted(names) for label in dice.sample(labels, 2)}
    reverse = {f"{start}10.in-addr.arpa" for start in ["", "50.", "0.50.", "62.0.50.", "200.0.50."]}
    return [(name, kind) for name in sorted(above | below | reverse) for kind in RECORDS]


def message(name, kind):
    query = dns.message.make_query(name, kind, want_dnssec=dice.random() < 0.3)
    query.flags = dice.choice([0, dns.flags.AD]) | dice.choice([0, *[dns.flags.RD] * 9])
    return query.to_wire()


def main():
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(("192.0.2.254", 53))
    threading.Thread(target=upstream, args=[server], daemon=True).start()
    counts, faults = collections.Counter(), []
    with concurrent.futures.ThreadPoolExecutor() as threads:
        docker, waggle = threads.map(Swarm, sys.argv[2:])
        for asker in list(services)[:2]:
            asked = questions()
            queries = [message(*question) for question in asked]
            reference = list(docker.ask(asker, queries))
            forwarded.clear()
            for (name, kind), theirs, ours in zip(asked, reference, waggle.ask(asker, queries), strict=True):
                row = "equal" if theirs == ours else difference(asker, name, kind, theirs, ours)
                counts[row] += 1
                counts["local"] += " on " in str(theirs)
                counts["validated"] += theirs[2]
                if not row:
                    faults.append(f"{asker} asks {name} {kind}: Docker {theirs}, Waggle {ours}")
            leaks = forwarded & {(name, kind) for name in known(asker, names_of) for kind in ("A", "AAAA")}
            faults += [f"{asker}: {leak} was forwarded" for leak in leaks]
        list(threads.map(Swarm.remove, [docker, waggle]))
    print(*faults[:25], *[services] * bool(faults), dict(counts), sep="\n")
    return bool(faults) or not counts["local"] or not counts["validated"]


sys.exit(main())
