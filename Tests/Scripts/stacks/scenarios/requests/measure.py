#!/usr/bin/python3
"""Prints what long lists, costly templates and clients that do not read cost a manager.

usage: measure.py DOCKER-SOCKET WAGGLE-SOCKET WAGGLE-PID
"""

import base64
import http.client
import json
import os
import pathlib
import socket
import statistics
import sys
import time

DOCKER, WAGGLE, PID = sys.argv[1:]
missed = []


def connect(path):
    client = socket.socket(socket.AF_UNIX)
    client.settimeout(600)
    client.connect(path)
    return client


def call(method, target, body=None, path=WAGGLE):
    connection = http.client.HTTPConnection("node")
    connection.sock = connect(path)
    connection.request(method, target, body and json.dumps(body).encode(), {"Content-Type": "application/json"})
    reply = connection.getresponse()
    text = reply.read()
    connection.close()
    return reply.status, json.loads(text) if text.startswith((b"{", b"[")) else text


def figure(what, value, unit, goal):
    print(f"figure: {what}: {value:.2f} {unit} (goal {goal})", flush=True)
    if value > goal:
        missed.append(what)


def cpu():
    """The daemon's CPU seconds so far, once it rests."""
    last = -1.0
    for _ in range(3000):
        fields = pathlib.Path(f"/proc/{PID}/stat").read_text().rpartition(")")[2].split()
        now = (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
        if now - last < 0.025:
            break
        last = now
        # Rest shows only as time without CPU.
        time.sleep(0.2)
    return now


def service(container=(), task=(), replicas=0, **others):
    template = {"ContainerSpec": {"Image": "box:1", **dict(container)}, **dict(task)}
    return {"Name": "large", "Mode": {"Replicated": {"Replicas": replicas}}, "TaskTemplate": template, **others}


def mounts(numbers):
    return {"Mounts": [{"Type": "volume", "Source": f"v{n}", "Target": f"/{n}"} for n in numbers]}


def creation(body, path=WAGGLE):
    begun = time.monotonic()
    status, reply = call("POST", "/services/create", body, path)
    seconds = time.monotonic() - begun
    if status == 201:
        call("DELETE", f"/services/{reply['ID']}", path=path)
    return seconds, status


def lists():
    secret = call("POST", "/secrets/create", {"Name": "s", "Data": base64.b64encode(b"x").decode()})[1]["ID"]
    call("POST", "/networks/create", {"Name": "n", "Driver": "overlay"})
    # The manager places such a task, and its node finds no image.
    absent = {"Image": "localhost:1/none:1"}

    def texts(form, numbers):
        return [form.format(n) for n in numbers]

    def ports(numbers):
        return {"Ports": [{"TargetPort": 1, "PublishedPort": 1024 + n, "PublishMode": "host"} for n in numbers]}

    def secrets(numbers):
        return {"Secrets": [{"SecretID": secret, "SecretName": "s", "File": {"Name": f"{n}"}} for n in numbers]}

    once = {"RestartPolicy": {"Condition": "none"}}
    kinds = {
        "mounts": lambda ns: service(mounts(ns) | absent, once, 1),
        "labels": lambda ns: service(absent, once, 1, Labels=dict.fromkeys(texts("k{}", ns), "v")),
        "variables": lambda ns: service({"Env": texts("A{0}=value-{0}", ns)} | absent, once, 1),
        "sysctls": lambda ns: service({"Sysctls": dict.fromkeys(texts("net.a{}", ns), "1")} | absent, once, 1),
        "capabilities": lambda ns: service({"CapabilityAdd": texts("CAP_{}", ns)} | absent, once, 1),
        "secrets": lambda ns: service(secrets(ns) | absent, once, 1),
        "ports": lambda ns: service(absent, once, 1, EndpointSpec=ports(ns)),
        "aliases": lambda ns: service(absent, once | {"Networks": [{"Target": "n", "Aliases": texts("a{}", ns)}]}, 1),
        "networks": lambda ns: service(absent, once | {"Networks": [{"Target": "n"} for _ in ns]}, 1),
        "constraints": lambda ns: service(
            absent, once | {"Placement": {"Constraints": texts("node.labels.a{}==1", ns)}}, 1
        ),
        "preferences": lambda ns: service(
            absent,
            once | {"Placement": {"Preferences": [{"Spread": {"SpreadDescriptor": f"node.labels.{n}"}} for n in ns]}},
            1,
        ),
        "unknown fields": lambda ns: service(absent, once, 1, **dict.fromkeys(texts("X{}", ns[6:]), 1)),
    }
    for name, make in kinds.items():
        if name not in os.environ.get("LISTS", name):
            continue
        costs = []
        for count in (5_000, 20_000):
            body, before = make(range(count, 0, -1)), cpu()
            status, reply = call("POST", "/services/create", body)
            assert status == 201, reply
            cpu()
            shown = call("GET", "/services/large")[1]
            body["TaskTemplate"]["ForceUpdate"] = 1
            call("POST", f"/services/large/update?version={shown['Version']['Index']}", body)
            cpu()
            call("DELETE", "/services/large")
            costs.append(cpu() - before)
        figure(f"20,000 {name} ({costs[1]:.2f} s of CPU) over 5,000", costs[1] / max(costs[0], 0.1), "x", 6)


def templates():
    def loop(body):
        return "{{range 9000000}}{{$x := " + body + "}}{{end}}"

    long = "a" * 400_000
    wide = '{{$s := printf "%9000s" "<"}}'
    kinds = {
        "steps": loop("1"),
        "shortest number": loop('printf "%v" 1.2345678901234567e-300'),
        "exact number": loop('printf "%e" 1.2345678901234567e-300'),
        "plain number": loop('printf "%f" 1.5'),
        "integer": loop('printf "%08x" 1234'),
        "print": loop("println 1.2345678901234567e-300 1 true"),
        "directives": loop('printf "' + "%.0[1]s" * 1000 + '" "a"'),
        "context": loop('printf "%#v" $'),
        "printed context": loop("print $"),
        "escape": '{{$s := "' + "<" * 9000 + '"}}' + loop("js $s"),
        "plain escape": wide + loop("html $s"),
        "quote": wide + loop('printf "%q" $s'),
        "hex": wide + loop('printf "%x" $s'),
        "padding": loop('printf "%900000s" ""'),
        "join": wide + loop('join "," $s $s'),
        "comparison": wide + loop("lt $s $s"),
        "long variable": f"{{{{${long} := 1}}}}" + loop(f"${long}"),
        "long name": f'{{{{define "{long}"}}}}{{{{end}}}}{{{{range 9000000}}}}{{{{template "{long}"}}}}{{{{end}}}}',
        "long text": "{{1}}" * 280_000,
    }
    times = {name: creation(service({"Env": [f"A={text}"]}))[0] for name, text in kinds.items()}
    print(", ".join(f"{name} {seconds:.2f}" for name, seconds in times.items()))
    worst = max(times, key=times.get)
    figure(f"the costliest template ({worst})", times[worst], "s", 1)


def followers():
    def megabytes():
        return int(pathlib.Path(f"/proc/{PID}/statm").read_text().split()[1]) * os.sysconf("SC_PAGESIZE") / 1e6

    before, clients, peak = megabytes(), [connect(WAGGLE) for _ in range(300)], 0.0
    for client in clients:
        client.sendall(b"GET /services/talker/logs?stdout=1&follow=1 HTTP/1.1\r\nHost: a\r\n\r\n")
    for client in clients[:100]:
        count = 0
        while count < 2_700_000:
            part = client.recv(1 << 20)
            if not part:
                break
            count += len(part)
        peak = max(peak, megabytes())
    cpu()
    peak = max(peak, megabytes())
    for client in clients:
        client.close()
    # The daemon returns memory two seconds after its clients have left.
    time.sleep(5)
    figure("300 followers of a log, 200 of which do not read", peak - before, "MB", 300)
    figure("what stays after they have left", megabytes() - before, "MB", 30)


def main():
    parts = os.environ.get("PARTS", "followers mounts templates lists")
    if "followers" in parts:
        followers()
    if "mounts" in parts:
        body = service(mounts(range(20_000)))
        rounds = [[creation(body, path) for path in (DOCKER, WAGGLE)] for _ in range(5)]
        assert all(status == 201 for pair in rounds for _, status in pair), rounds
        theirs, ours = (statistics.median(pair[side][0] for pair in rounds) for side in (0, 1))
        figure(f"a service with 20,000 mounts ({ours:.2f} s) over dockerd", ours / theirs, "x", 1)
    if "templates" in parts:
        templates()
    if "lists" in parts:
        lists()
    return f"missed: {missed}" if missed and os.environ.get("GOALS") else 0


sys.exit(main())
