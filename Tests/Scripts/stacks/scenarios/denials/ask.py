#!/usr/bin/env python3
"""Asks 127.0.0.11 a hundred times a second until a file exists: ask.py FILE NAME=ADDRESSES...

Prints the number of answers, of those that a client would believe although they are wrong, and the longest gap in ms.
"""

import contextlib
import itertools
import pathlib
import socket
import struct
import sys
import time

SERVFAIL = 2


def query(number: int, name: str) -> bytes:
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    return struct.pack("!6H", number, 0x100, 1, 0, 0, 0) + labels + b"\0\0\1\0\1"


def main() -> None:
    end = pathlib.Path(sys.argv[1])
    wanted = [(name, int(count)) for name, count in (word.split("=") for word in sys.argv[2:])]
    client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    client.setblocking(False)
    right, wrong, gap, last = 0, 0, 0.0, time.monotonic()
    for number in itertools.cycle(range(len(wanted))):
        if end.exists() or not end.parent.exists():
            break
        client.sendto(query(number, wanted[number][0]), ("127.0.0.11", 53))
        time.sleep(0.01)
        with contextlib.suppress(BlockingIOError):
            while True:
                asked, flags, _, answers = struct.unpack_from("!4H", client.recv(4096))
                if answers == wanted[asked][1]:
                    right, gap, last = right + 1, max(gap, time.monotonic() - last), time.monotonic()
                elif flags & 15 != SERVFAIL:
                    wrong += 1
                    print(
                        f"{time.strftime('%T')} {wanted[asked][0]}: code {flags & 15}, {answers} addresses",
                        file=sys.stderr,
                    )
    print(right, wrong, round(1000 * max(gap, time.monotonic() - last)))


if __name__ == "__main__":
    main()
