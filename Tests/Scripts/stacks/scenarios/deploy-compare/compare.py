#!/usr/bin/env python3
"""Runs a generated project by Compose at node1's engine, then by `waggle deploy`, and compares what it sees.

usage: compare.py SEED WAGGLE WORK
"""

import difflib
import json
import os
import pathlib
import random
import subprocess
import sys

SEED, WAGGLE, WORK = int(sys.argv[1]), sys.argv[2], pathlib.Path(sys.argv[3])
NAME = f"p{SEED}"
FOLDER = WORK / f"a $b {{{{c {SEED}"
ENGINE = ["docker", "-H", f"unix://{WORK}/1/engine/engine.sock"]
SERVICES = ["db", "my.api", "web_1", "jobs"]
TEXTS = [
    "",
    "a b",
    "$$HOME",
    "$$$${x}",
    "{{.Node.ID}}",
    "{{{",
    "a=b#c",
    "\"'\\",
    "one\ntwo",
    "ü\u2028\u0085",
    "${FROM_ENV}",
]
OBSERVE = r"""
cd /proc/$(cat /dev/shm/pid)
busybox tr '\0' '\n' < environ | busybox grep -v ^HOSTNAME= | busybox sort
busybox grep -E '^(Uid|Gid|Groups|Cap...|NoNewPrivs|Seccomp):' status
cat limits /proc/sys/net/core/somaxconn
[ $PWD = /proc/1 ] || echo it has an init process
busybox readlink cwd
hostname | busybox grep own
cd /sys/fs/cgroup
cat memory.max cpu.max pids.max memory/memory.limit_in_bytes cpu/cpu.cfs_quota_us pids/pids.max
busybox awk '$2 ~ /^\/(m\/.*|dev\/shm|sys|)$/ { print $2, $3, $4 }' /proc/mounts | busybox sort
for file in /run/secrets/* /page /c/* /m/*/f; do busybox stat -c '%n %a %u %g' $file && cat $file; echo; done
busybox ls /dev/mine /dev/kmsg
busybox grep far /etc/hosts | busybox sort
for name; do echo "$name: $(busybox timeout 3 busybox wget -qO- http://$name/name)"; done
"""
dice = random.Random(SEED)


def run(*words, check=True):
    variables = dict(os.environ, WAGGLE_SOCKET=f"{WORK}/1/waggle.sock", EMPTY="from the shell")
    done = subprocess.run(words, cwd=FOLDER, env=variables, capture_output=True, text=True, timeout=300)
    if check and done.returncode:
        sys.exit(f"{words}: {done.stdout}{done.stderr}")
    return done.stdout


def some(items):
    return [item for item in items if dice.random() < 0.5]


def service(number, name):
    port = 8000 + 10 * number
    mounts = ["./files:/m/files:ro", f"./new{number}:/m/new", "data:/m/data", "/m/anonymous"]
    ports = [f"{port}:80", f"127.0.0.1:{port + 1}:80", f"192.0.2.1:{port + 2}:80", f"0.0.0.0:{port + 3}:80"]
    optional = {
        "env_file": "more.env",
        "user": "1000:2000",
        "working_dir": "/bin",
        "hostname": f"own{number}",
        "container_name": f"named{number}",
        "init": True,
        "read_only": True,
        "entrypoint": dice.choice([[], ["busybox", "env", "ENTERED=1"]]),
        "restart": dice.choice(["always", "no", "on-failure:3"]),
        "mem_limit": "64m",
        "cpus": 0.5,
        "pids_limit": 99,
        "shm_size": "128m",
        "ulimits": {"nofile": {"soft": 500, "hard": 600}, "core": 0},
        "sysctls": ["net.core.somaxconn=77"],
        "cap_add": ["NET_ADMIN"],
        "cap_drop": ["CHOWN"],
        "extra_hosts": ["far:198.51.100.1", "far6:2001:db8::1"],
        "tmpfs": ["/m/tmp", "/m/small:size=2m"],
        "volumes": some(mounts),
        "ports": some(ports),
        "secrets": ["file", {"source": "empty", "target": "other"}],
        "configs": ["page"],
        "healthcheck": {"test": f"busybox wget -qO- http://{name}/name", "interval": "1s", "retries": 30},
        "networks": {
            network: {"aliases": [f"{network}{number}"]}
            for network in dice.sample(["default", "back"], dice.randint(1, 2))
        },
    }
    # Each seed tries each of these.
    security = [
        {"privileged": True},
        {"security_opt": ["no-new-privileges:true"]},
        {"security_opt": ["seccomp:unconfined"], "devices": ["/dev/fuse:/dev/mine"]},
        {"security_opt": ["apparmor=unconfined", "label:disable"]},
    ]
    script = "cat /proc/uptime > /dev/shm/start; sleep 1; echo $$$$ > /dev/shm/pid; "
    script += f"echo {name} > /dev/shm/name; exec busybox httpd -f -h /dev/shm"
    keys = {
        "image": "box:1",
        "command": ["sh", "-c", script],
        "stop_signal": "SIGKILL",
        "environment": {
            "EMPTY": "",
            "UNSET": None,
            **{f"V{n}": dice.choice(TEXTS) + dice.choice(TEXTS) for n in range(6)},
        },
        **dict(some(optional.items())),
        **security[(number + SEED) % 4],
    }
    # Compose copies these into the container.
    if "read_only" not in keys:
        keys["secrets"] = [*keys.get("secrets", []), {"source": "variable", "mode": 0o440, "uid": "1000"}]
        keys["configs"] = [*keys.get("configs", []), {"source": "inline", "target": "/c/inline"}]
    return keys


def project():
    services = {name: service(number, name) for number, name in enumerate(SERVICES)}
    for number, name in enumerate(SERVICES):
        services[name]["depends_on"] = {
            other: {
                "condition": dice.choice(["service_started", *["service_healthy"] * ("healthcheck" in services[other])])
            }
            for other in some(SERVICES[:number])
        }
    return {
        "name": NAME,
        "services": services,
        "networks": {"back": {"driver": "bridge", "internal": dice.random() < 0.5}},
        "volumes": {"data": {}},
        "secrets": {"file": {"file": "secret"}, "empty": {"file": "empty"}, "variable": {"environment": "FROM_ENV"}},
        "configs": {"page": {"file": "files/f"}, "inline": {"content": "".join(TEXTS)}},
    }


def observe(services, enter):
    """`enter` gives the words that run a command in a service's container."""
    names = [
        *SERVICES,
        f"{NAME}-db-1",
        *(f"{stem}{n}" for stem in ["named", "own", "default", "back"] for n in range(4)),
    ]
    wait = "until [ -e /dev/shm/name ]; do sleep 0.1; done; cat /dev/shm/start"
    starts = {name: float(run(*enter(name), "sh", "-c", wait).split()[0]) for name in services}
    lines = []
    for name, keys in services.items():
        lines += [f"{name}: {line}" for line in run(*enter(name), "sh", "-c", OBSERVE, "-", *names).split("\n")]
        assert f"{name}: {name}: {name}" in lines, lines
        for other, need in keys["depends_on"].items():
            gap = need["condition"] == "service_healthy"
            lines.append(f"{name} after {other}: {starts[name] >= starts[other] + gap}")
        for port in (text.split(":")[-2] for text in keys.get("ports", [])):
            for place, address in [([], "192.0.2.1"), (["nsenter", "--net=/run/netns/node1"], "127.0.0.1")]:
                answer = run(*place, "curl", "--noproxy", "*", "-sm2", f"{address}:{port}/name", check=False)
                lines.append(f"{address}:{port}: {answer}")
    return lines


def main():
    document = project()
    (FOLDER / "files").mkdir(parents=True)
    files = {
        ".env": "FROM_ENV='a$b\nc'\n",
        "more.env": "MORE=1\n",
        "files/f": "{{text}}",
        "secret": "hush",
        "empty": "",
    }
    for name, text in {**files, "compose.yaml": json.dumps(document)}.items():
        (FOLDER / name).write_text(text)
    (FOLDER / "secret").chmod(0o640)
    os.chown(FOLDER / "secret", 1000, 5)

    run(*ENGINE, "compose", "up", "--wait")
    expected = observe(document["services"], lambda name: [*ENGINE, "compose", "exec", "-T", name])
    run(*ENGINE, "compose", "down")
    for folder in FOLDER.glob("new?"):
        folder.rmdir()
    run(WAGGLE, "deploy")
    found = observe(document["services"], lambda name: ["docker", "exec", f"{NAME}_{name.replace('.', '-')}.1"])
    if found != expected:
        sys.exit("\n".join(difflib.unified_diff(expected, found, "Compose", "Waggle", n=0, lineterm="")))
    tasks = sorted(run("docker", "stack", "ps", "-q", NAME).split())
    run(WAGGLE, "deploy")
    assert tasks == sorted(run("docker", "stack", "ps", "-q", NAME).split()), "a second deploy has replaced tasks"
    run("docker", "stack", "rm", "--detach=false", NAME)
    print(f"{len(found)} observations")


main()
