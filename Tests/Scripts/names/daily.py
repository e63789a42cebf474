#!/usr/bin/env python3
"""What people do with names every day, on real daemons and with real clients.

usage: daily.py WAGGLE [CASE...]
"""

import ctypes
import http.client
import itertools
import json
import os
import socket
import ssl
import struct
import subprocess
import sys
import threading
import time
from contextlib import contextmanager, suppress

from lab import (
    NXDOMAIN,
    PTR,
    SERVFAIL,
    SRV,
    TXT,
    A,
    Node,
    Reply,
    ask,
    eventually,
    question,
    read_name,
    run,
    spawn,
    work,
)

RESOLVER = ("127.0.0.11", 53)
numbers = itertools.count(1)
cases = {}


def case(function):
    cases[function.__name__] = function


def background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def upstream_reply(query, limit):
    """203.0.113.1 for each name, 300 addresses for `many`, and a name for each address."""
    name, end = read_name(query, 12)
    kind = struct.unpack_from(">H", query, end)[0]
    data = [struct.pack(">I", 0xCB007101 + n) for n in range(300 if name.startswith("many") else 1)]
    data = {A: data, PTR: [b"\3lan\0"]}.get(kind, [])
    records = b"".join(struct.pack(">HHHIH", 0xC00C, kind, 1, 60, len(one)) + one for one in data)
    is_cut = len(records) > limit
    head = query[:2] + struct.pack(">5H", 0x8180 | is_cut << 9, 1, 0 if is_cut else len(data), 0, 0)
    return head + query[12 : end + 4] + (b"" if is_cut else records)


def serve_datagrams(server, delay):
    server.setsockopt(socket.SOL_SOCKET, 33, 8 << 20)  # SO_RCVBUFFORCE
    while True:
        query, client = server.recvfrom(4096)
        threading.Timer(delay, server.sendto, [upstream_reply(query, 1100), client]).start()


def serve(server, answer):
    def one(peer):
        with peer, suppress(OSError):
            answer(peer)

    while True:
        background(one, server.accept()[0])


def answer_stream(peer):
    reply = upstream_reply(peer.recv(4096)[2:], 60000)
    peer.sendall(struct.pack(">H", len(reply)) + reply)


def bound(address):
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(address)
    return server


@contextmanager
def container(node, options=""):
    """A network namespace with a sandbox; yields its pid, and a function that calls another one in there."""
    holder = spawn("unshare", "-n", "sh", "-c", "ip link set lo up; echo; exec sleep 900", stdout=subprocess.PIPE)
    holder.stdout.readline()

    def inside(function):
        with open("/proc/thread-self/ns/net") as home, open(f"/proc/{holder.pid}/ns/net") as there:
            assert ctypes.CDLL(None).setns(there.fileno(), 0) == 0
            try:
                return function()
            finally:
                ctypes.CDLL(None).setns(home.fileno(), 0)

    node(f"sandbox add box --pid {holder.pid} --network lab.test {options}")
    yield holder.pid, inside
    holder.kill()


def tasks(count):
    return [
        {
            "name": f"web.{n}.{n:025}",
            "service": "web",
            "ip": f"127.1.{n // 250}.{n % 250 + 1}",
            "port": ["tcp:http:8080"],
        }
        for n in range(count)
    ]


def problems(node):
    return "\n".join(node.look("status")["problems"])


@case
def large_replies(node):
    node.add_all(tasks(600))
    with container(node, "--upstream 192.0.2.53") as (_, inside):
        client = inside(lambda: bound(("127.0.0.1", 0)))
        assert 8170 < ask(client, RESOLVER, "web", size=65535).size <= 8192
        assert 3000 - 16 < ask(client, RESOLVER, "web", size=3000).size <= 3000
        assert ask(client, RESOLVER, "web").size <= 512
        # From the upstream, and then from the cache.
        for _ in range(2):
            assert len(ask(client, RESOLVER, "many.example.org", size=8192).values) == 300
    for name in ("web", "many.example.org"):
        assert (reply := node.ask(name, size=8192)).is_cut and reply.size <= 1232


@case
def haproxy(node):
    """The recipe of docs/reference/names.md."""
    node.add_all(tasks(500))
    with open(os.path.join(os.path.dirname(__file__), "../../../docs/reference/names.md")) as page:
        recipe = page.read().split("### HAProxy")[1].split("\n#")[0]
    lines = [line[4:] for line in recipe.splitlines() if line.startswith("    ")]
    head = [
        f"global\n stats socket {work}/stats",
        "defaults\n timeout connect 1s\n timeout server 1s\n timeout client 1s",
    ]
    (work / "haproxy.cfg").write_text("\n".join([*lines, *head, "frontend in\n bind :80", ""]))

    def addresses():
        with socket.socket(socket.AF_UNIX) as stats, suppress(FileNotFoundError, ConnectionRefusedError):
            stats.connect(f"{work}/stats")
            stats.sendall(b"show servers state\n")
            rows = [row.split() for row in stats.makefile().read().splitlines()[2:] if row]
            return [
                len({row[4] for row in rows if row[0] == backend and row[5] == "2" and row[4] != "-"})
                for backend in sorted({row[0] for row in rows})
            ]

    with container(node) as (pid, _), (work / "haproxy.log").open("w") as log:
        proxy = spawn("nsenter", "-n", "-t", pid, "haproxy", "-f", work / "haproxy.cfg", stderr=log)
        eventually("servers by A and by SRV", addresses, [500, 500], seconds=40)
        for _ in range(15):
            time.sleep(1)
            assert addresses() == [500, 500]
        proxy.kill()
    assert "is going DOWN" not in (work / "haproxy.log").read_text()


@case
def burst(node):
    """A server on the container's own network is asked from its namespace."""
    node("network attach lab.test --subnet 10.0.1.0/24")
    with container(node, "--upstream 10.0.1.53") as (_, inside):
        inside(lambda: run("ip address add 10.0.1.53/32 dev lo"))
        background(serve_datagrams, inside(lambda: bound(("10.0.1.53", 53))), 1.2)
        client = inside(lambda: bound(("127.0.0.1", 0)))
        client.setsockopt(socket.SOL_SOCKET, 33, 8 << 20)
        client.settimeout(8)
        for number in range(1300):
            client.sendto(question(f"n{number}.example.org", number=number), RESOLVER)
            time.sleep(0.0006)
        codes = [Reply(client.recv(4096)).code for _ in range(1300)]
        assert codes.count(SERVFAIL) == 0, codes.count(SERVFAIL)


@case
def replacing(node):
    line = "--name api2 --service api --ip 192.0.2.22"
    node.add("--name api1 --service api --ip 192.0.2.21")
    first = node.add(line).stdout
    assert "also leads to 192.0.2.22" in node.add(f"{line} --id twin").stderr
    node(f"endpoint drain {first}")
    assert "stays drained" in node.add(f"{line} --check tcp:1").stderr
    assert [(one["id"], one["drained"]) for one in node.look("endpoint ls") if one["name"] == "api2"] == [
        ("twin", True)
    ]
    assert "also leads to 192.0.2.22" in node.add("--name api2 --ip 192.0.2.23").stderr
    # The only endpoint of a service may change the virtual IP, and no query misses it.
    node.add("--name db1 --service db --ip 192.0.2.9 --id db")
    answers, is_over = [], threading.Event()
    background(lambda: [answers.append(node.ask("db").values) for _ in iter(is_over.is_set, True)])
    for last in range(10):
        node.add(f"--name db1 --service db --ip 192.0.2.9 --id db --vip 10.0.0.{last + 1}")
    is_over.set()
    assert len({tuple(one) for one in answers}) > 5 and all(answers)

    def post(path):
        connection = http.client.HTTPConnection("localhost")
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect(node.settings["api"]["socket"])
        connection.request(
            "POST",
            f"/waggle/v1/{path}",
            json.dumps({"network": "lab.test", "name": "db", "ip": "192.0.2.8", "id": "db"}),
        )
        return connection.getresponse().status

    assert [post("endpoints"), post("endpoints?replace=true"), post("endpoints")] == [409, 201, 201]


@case
def others_endpoints(node):
    node.settings["endpoints"] = [{"network": "lab.test", "name": "nas", "ip": "192.0.2.7", "id": "nas"}]
    node.reload()
    eventually("the file's endpoint", lambda: node.ask("nas").values, ["192.0.2.7"])
    node.add("--name nas --ip 192.0.2.7 --container-id 0123456789ab --id box")
    node.add("--name nas --ip 192.0.2.7 --service files")
    node.add("--name nas --ip 192.0.2.7 --alias store")
    assert len(node.look("endpoint ls")) == 4
    for key, keeper in [("nas", "configuration file"), ("box", "container")]:
        assert keeper in node.attempt(f"endpoint add --network lab.test --name nas --ip 192.0.2.8 --id {key}").stderr


@case
def sandbox_again(node):
    with container(node) as (pid, inside):
        client = inside(lambda: bound(("127.0.0.1", 0)))
        node("endpoint add --network other --name db --ip 192.0.2.9")
        node(f"sandbox add box --pid {pid} --network lab.test")
        node(f"sandbox add box --pid {pid} --network other")
        assert ask(client, RESOLVER, "db").values == ["192.0.2.9"]
        assert "already exists" in node.attempt("sandbox add box --listen 127.0.0.1:5399 --network other").stderr


@case
def reverse_names(node):
    node("network attach lab.test --subnet 10.0.1.0/24")
    node.add("--name full.lab.test --ip 192.0.2.21")
    assert node.ask("21.2.0.192.in-addr.arpa", PTR).values == ["full.lab.test"]
    assert node.ask("22.2.0.192.in-addr.arpa", PTR).values == ["lan"]
    assert node.ask("22.1.0.10.in-addr.arpa", PTR).code == NXDOMAIN


@case
def targets(node):
    other = Node(next(numbers))
    other(f"join {node.address}")
    node.add("--name db --target pg.example.org --alias store")
    for name in ("db", "store.lab.test"):
        eventually(name, lambda q=name: other.ask(q).values, ["pg.example.org", "203.0.113.1"])
    assert other.ask("db", TXT).values == ["pg.example.org"]
    assert "has no effect" in other.add("--name db --target z.org").stderr
    for name, target in [("ping", "pong"), ("pong", "ping.lab.test"), ("near", "web")]:
        node.add(f"--name {name} --target {target}")
    node.add("--name web --ip 192.0.2.9")
    assert node.ask("ping").code == SERVFAIL
    with container(node, "--internal") as (_, inside):
        client = inside(lambda: bound(("127.0.0.1", 0)))
        assert ask(client, RESOLVER, "near").values == ["web", "192.0.2.9"]
        assert ask(client, RESOLVER, "db").values == ["pg.example.org"]
    for more in ["--ip 192.0.2.1", "--service a", "--check tcp:1", "--vip 10.0.0.1", "--port tcp:a:1"]:
        assert "cannot be combined with" in node.attempt(f"endpoint add --network a --name b --target c {more}").stderr
    assert "no longer leads to" in other.add("--name db --ip 192.0.2.10").stderr
    eventually("addresses win", lambda: node.ask("db").values, ["192.0.2.10"])
    assert node.ask("db", SRV).values == []
    node.stop()
    node.start()
    assert node.ask("store").values == ["pg.example.org", "203.0.113.1"]
    other.stop()


def state(node, key):
    return next((one["failing"], one["lastCheck"]) for one in node.look("endpoint ls") if one["id"] == key)


@case
def failing_names(node):
    server = socket.create_server(("192.0.2.21", 8001))
    node.add("--name api2 --service api --ip 192.0.2.22 --check tcp:8001 --check-interval 600 --id api2")
    eventually("the problem", lambda: "api on lab.test leads only to" in problems(node))
    assert "connection refused" in node.attempt("doctor").stdout
    node.add("--name api1 --service api --ip 192.0.2.21 --check tcp:8001 --check-interval 600 --id api1")
    assert "leads only to" not in problems(node)
    assert "api still leads to 192.0.2.21" in node("endpoint drain api1").stderr
    node.stop()
    node.start()
    eventually("after a restart, the first probe decides", lambda: node.ask("api").values, ["192.0.2.21"], seconds=3)
    server.close()


@case
def drain_beside_target(node):
    node.add("--name db --ip 192.0.2.21 --id address")
    node.add("--name db --target db.example.org --id target")
    assert "db still leads to 192.0.2.21" in node("endpoint drain address").stderr
    assert node.ask("db").values == ["192.0.2.21"]


@case
def http_bodies(node):
    ends = []

    def answer(peer):
        peer.recv(4096)
        peer.sendall(b"HTTP/1.0 200 OK\r\n\r\n")
        for _ in range(3):
            time.sleep(0.1)
            peer.sendall(b"body")
        ends.append("whole")
        peer.recv(1)
        ends.append("closed")

    background(serve, socket.create_server(("192.0.2.21", 8002)), answer)
    node.add("--name web --ip 192.0.2.21 --check http:8002 --check-interval 1 --id web")
    eventually("two probes", lambda: ends[:2] == ["whole", "closed"] and len(ends) >= 4)
    assert state(node, "web") == (False, "HTTP 200")


@case
def https(node):
    run(
        f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=other -keyout {work}/key -out {work}/crt"
    )
    silent = socket.create_server(("192.0.2.21", 8005))
    node.add("--name slow --ip 192.0.2.21 --check https:8005 --id slow")
    for port, version in [(8003, ssl.TLSVersion.TLSv1_2), (8004, ssl.TLSVersion.TLSv1_3)]:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(work / "crt", work / "key")
        context.maximum_version = version
        context.sni_callback = lambda peer, name, _: setattr(peer, "asked", name)

        def answer(plain, context=context, port=port):
            with context.wrap_socket(plain, server_side=True) as peer:
                request = peer.recv(4096)
                head = b"GET /up HTTP/1.1\r\nHost: shop.example.org:%d\r\n" % port
                is_right = peer.asked == "shop.example.org" and head in request
                peer.sendall(b"HTTP/1.1 %d X\r\n\r\n" % (204 if is_right else 421))

        background(serve, socket.create_server(("192.0.2.21", port)), answer)
        line = f"--name web --ip 192.0.2.21 --check https:{port}/up --id web"
        node.add(line)
        eventually("without a host", lambda: state(node, "web"), (True, "HTTP 421"), seconds=2)
        node.add(f"{line} --check-host shop.example.org")
        eventually("with a host", lambda: state(node, "web"), (False, "HTTP 204"), seconds=2)
    eventually("a handshake that hangs", lambda: state(node, "slow"), (True, "timed out"))
    background(
        serve,
        socket.create_server(("192.0.2.21", 8006)),
        lambda peer: peer.sendall(b"HTTP/1.1 200 OK\r\n\r\n") or time.sleep(1),
    )
    node.add("--name plain --ip 192.0.2.21 --check https:8006 --id plain")
    eventually("plain HTTP", lambda: state(node, "plain")[0])
    node.stop()
    node.start()
    eventually("after a restart", lambda: state(node, "web"), (False, "HTTP 204"))
    silent.close()


@case
def hanging_checks(node):
    run(
        "nft add table ip hang ; add chain ip hang in { type filter hook input priority 0 ; } ; add rule ip hang in tcp dport 8007 drop"
    )
    node.add_all([{"name": f"h{n}", "ip": f"127.2.{n // 250}.{n % 250 + 1}", "check": "tcp:8007"} for n in range(5000)])
    node.add("--name down --ip 192.0.2.21 --check tcp:1 --check-interval 1 --id down")
    if os.sysconf("SC_OPEN_MAX") >= 16384:
        eventually("a refused check", lambda: state(node, "down")[0], seconds=4)


@case
def own_host_name(_):
    (work / "hosts").write_text("127.0.1.1 node1\n")
    run(f"mount --bind {work}/hosts /etc/hosts")
    run("ip link add eth0 up type veth peer name eth1")
    run("ip link set eth1 up")
    run("ip address add 198.51.100.7/24 dev eth0")
    node = Node(next(numbers), gossip={})
    refusal = node.attempt("join node1").stderr
    assert "loopback" in refusal and "198.51.100.7" in refusal, refusal
    node("join 198.51.100.7")
    node.stop()


background(serve_datagrams, bound(("192.0.2.53", 53)), 0)
background(serve, socket.create_server(("192.0.2.53", 53)), answer_stream)
failed = []
for name in sys.argv[2:] or cases:
    daemon = Node(next(numbers))
    try:
        cases[name](daemon)
        print(f"ok: {name}", flush=True)
    except (AssertionError, OSError):
        sys.excepthook(*sys.exc_info())
        failed.append(name)
    daemon.stop()
sys.exit(f"failed: {', '.join(failed)}" if failed else 0)
