#!/usr/bin/python3
"""Runs a container with options at random, creates it again from its description, and compares both.

usage: recreate.py SOCKET SEED
"""

import json
import random
import subprocess
import sys
import time

SOCKET, SEED = sys.argv[1], int(sys.argv[2])
OPTIONS = [
    "--init",
    "--read-only",
    "--hostname till",
    "--publish 8090:80",
    "--expose 99",
    "--env A=1",
    "--label a=b",
    "--dns 192.0.2.9",
    "--dns-search example.org",
    "--add-host other:192.0.2.8",
    "--volume data:/data",
    "--tmpfs /t",
    "--mount type=bind,source=/etc/passwd,target=/p,readonly",
    "--volume /var/run/docker.sock:/var/run/docker.sock",
    "--restart always",
    "--cap-add NET_ADMIN",
    "--sysctl net.core.somaxconn=99",
    "--ulimit stack=9000000",
    "--security-opt no-new-privileges",
    "--pid container:linked",
    "--entrypoint /bin/busybox",
]
INSIDE = "hostname; busybox env | busybox sort; ulimit -s; busybox grep '^[^#]' /etc/resolv.conf /proc/sys/net/core/somaxconn"


def output(*words):
    done = subprocess.run(words, check=False, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done
    return done.stdout


def docker(line, *more):
    return output("docker", "-H", f"unix://{SOCKET}", *line.split(), *more)


def api(path, body=None):
    data = [] if body is None else ["--json", json.dumps(body)]
    reply = output("curl", "-sS", "--fail-with-body", "--unix-socket", SOCKET, *data, f"http://waggle/v1.44/{path}")
    return json.loads(reply or "null")


def behaviour():
    shown = api("containers/app/json")
    ask = ["docker", "exec", "peer", "busybox", "timeout", "1", "busybox", "wget", "-qO", "/dev/null", "shop/busybox"]
    end = time.monotonic() + 30
    # Gossip brings the alias to the peer's node a moment later.
    while subprocess.run(ask, check=False, capture_output=True).returncode != 0:
        assert time.monotonic() < end, "the alias does not answer"
    docker("exec app busybox ping -c 1 -W 5 peer")
    networks = shown["NetworkSettings"]["Networks"]
    shown["Config"].pop("MacAddress", None)
    return {
        **shown["Config"],
        **shown["HostConfig"],
        "networks": {name: settings["IPAMConfig"] or None for name, settings in networks.items()},
        "ports": docker("port app"),
        "inside": docker("exec app sh -c", INSIDE),
    }


def main():
    dice = random.Random(SEED)
    options = " ".join(option for option in OPTIONS if dice.random() < 0.4)
    address = dice.choice(["", "--ip 10.7.1.200"])
    is_late = SEED % 3 == 0
    first = (
        dice.choice(["--link linked", "--network own"]) if is_late else f"--network net1 --network-alias shop {address}"
    )
    print(first, options)
    docker(f"run -d --name app --stop-signal KILL {first} {options} box:1 busybox httpd -f -h /bin")
    if is_late:
        docker(f"network connect --alias shop {address} net1 app")
    for name in ["net2", "own"]:
        if name not in first and dice.random() < 0.6:
            docker(f"network connect {name} app")
    before, shown = behaviour(), api("containers/app/json")
    docker("rm -f app")

    networks = shown["NetworkSettings"]["Networks"]
    # Watchtower creates it on any one network, leaves that, and joins all.
    one = dice.choice([None, *networks])
    endpoints = {one: networks[one]} if one else networks
    body = {**shown["Config"], "HostConfig": shown["HostConfig"], "NetworkingConfig": {"EndpointsConfig": endpoints}}
    print(one, list(networks))
    api("containers/create?name=app", body)
    if one:
        api(f"networks/{one}/disconnect", {"Container": "app", "Force": True})
        for name, settings in networks.items():
            api(f"networks/{name}/connect", {"Container": "app", "EndpointConfig": settings})
    docker("start app")
    after = behaviour()
    changed = {key: (before.get(key), after.get(key)) for key in before | after if before.get(key) != after.get(key)}
    assert not changed, changed
    docker("rm -f app")


main()
