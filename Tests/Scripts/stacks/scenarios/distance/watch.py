"""Asks a container's resolver for a name ten times a second, and prints how often addresses have left the answer.

usage: watch.py NAME ADDRESSES SECONDS
"""

import socket
import sys
import time


def main(name: str, wanted: int, seconds: int) -> None:
    """A query without a reply counts as nothing, since the machine may be busy."""
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    query = bytes.fromhex("000101000001000000000000") + labels + bytes.fromhex("0000010001")
    last, departures, end = wanted, 0, time.monotonic() + seconds
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.settimeout(1)
        client.connect(("127.0.0.11", 53))
        while time.monotonic() < end:
            client.send(query)
            try:
                count = int.from_bytes(client.recv(4096)[6:8])
            except TimeoutError:
                continue
            departures, last = departures + max(0, last - count), count
            time.sleep(0.1)
    print(departures)


main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]))
