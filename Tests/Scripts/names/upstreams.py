#!/usr/bin/env python3
"""Compares Waggle's answers with glibc's, over servers that know different names: upstreams.py WAGGLE [SEED...]

For drawn names each server is quick, slow, silent, failing or refusing. Root only; the last line is `N passed, N failed`.
"""

import concurrent.futures
import os
import pathlib
import random
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

SERVERS = ["192.0.2.1", "192.0.2.2", "192.0.2.3"]
# With the response code.
MANNERS = {"answers": 0, "denies": 3, "refuses": 5, "fails": 2, "hangs": None}
scripts: dict[bytes, list[tuple[str, float]]] = {}


def serve(place: int) -> None:
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind((SERVERS[place], 53))
    while True:
        query, client = server.recvfrom(4096)
        manner, delay = scripts.get(query[13 : 13 + query[12]].lower(), [("denies", 0)] * 3)[place]
        code = MANNERS[manner]
        if code is not None:
            record = b"" if code else struct.pack("!HHHIH4B", 0xC00C, 1, 1, 3600, 4, 203, 0, 113, place)
            head = query[:2] + struct.pack("!5H", 0x8180 | code, 1, bool(record), 0, 0)
            threading.Timer(delay, server.sendto, (head + query[12 : query.index(0, 12) + 5] + record, client)).start()


def by_glibc(name: str) -> str:
    try:
        return socket.gethostbyname(f"{name}.example.")
    except socket.gaierror as error:
        return "denied" if error.errno == socket.EAI_NONAME else "failed"


def by_waggle(name: str) -> tuple[str, int]:
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(10)
        question = bytes([len(name)]) + name.encode() + b"\7example\0\0\1\0\1"
        client.sendto(struct.pack("!6H", 1, 0x100, 1, 0, 0, 0) + question, ("127.0.0.1", 5300))
        reply = client.recv(4096)
    if reply[3] & 15:
        return "denied" if reply[3] & 15 == MANNERS["denies"] else "failed", 0
    return socket.inet_ntoa(reply[-4:]), int.from_bytes(reply[-10:-6], "big")


def compare(name: str) -> bool:
    (found, ttl), expected, script = by_waggle(name), by_glibc(name), scripts[name.encode()]
    earlier = script[: int(found[-1])] if found[-1].isdigit() else []
    is_substitute = any(manner != "refuses" for manner, _ in earlier)
    is_right = found == expected and (not ttl or (ttl <= 5) == is_substitute)
    if not is_right:
        print(f"FAILED: {script}: glibc has {expected}, Waggle {found} for {ttl} s")
    return is_right


def main() -> None:
    if "INSIDE" not in os.environ:
        os.execvpe("unshare", ["unshare", "--net", "--mount", *sys.argv], os.environ | {"INSIDE": "1"})
    commands = ["link set lo up", *(f"address add {server}/32 dev lo" for server in SERVERS)]
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands) + "\n", text=True, check=True)
    for place in range(len(SERVERS)):
        threading.Thread(target=serve, args=(place,), daemon=True).start()
    results = []
    with tempfile.TemporaryDirectory() as work, concurrent.futures.ThreadPoolExecutor(100) as pool:
        pathlib.Path(work, "resolv.conf").write_text(
            "".join(f"nameserver {server}\n" for server in SERVERS) + "options attempts:1\n"
        )
        subprocess.run(["mount", "--bind", f"{work}/resolv.conf", "/etc/resolv.conf"], check=True)
        waggle, flags = sys.argv[1], ["--socket", f"{work}/socket"]
        with subprocess.Popen(
            [waggle, "daemon", "--state-dir", work, "--engine", f"{work}/none", *flags], stdout=subprocess.PIPE
        ) as daemon:
            try:
                assert daemon.stdout and daemon.stdout.readline()
                subprocess.run(
                    [waggle, "sandbox", "add", "probe", "--listen", "127.0.0.1:5300", "--network", "lab", *flags],
                    check=True,
                )
                for seed in sys.argv[2:] or ["1"]:
                    dice = random.Random(seed)
                    for number in range(60):
                        scripts[f"s{seed}n{number}".encode()] = [
                            (
                                dice.choice(["answers", *MANNERS]),
                                dice.choice([0, 0, 0, 0.045, 0.3, 0.5 if place else 2.5]),
                            )
                            for place in range(len(SERVERS))
                        ]
                        results.append(pool.submit(compare, f"s{seed}n{number}"))
                        time.sleep(0.1)
                passed = sum(result.result() for result in results)
            finally:
                daemon.terminate()
    print(f"{passed} passed, {len(results) - passed} failed")
    sys.exit(passed < len(results))


if __name__ == "__main__":
    main()
