#!/usr/bin/python3
"""Finds gaps of a few milliseconds. Without arguments it accepts connections; with addresses it prints those that fail."""

import socket
import struct
import sys
import time

PORT = 81

if len(sys.argv) == 1:
    server = socket.create_server(("", PORT), backlog=4096)
    while True:
        server.accept()[0].close()
print("asking", flush=True)
while True:
    for address in sys.argv[1:]:
        try:
            with socket.create_connection((address, PORT), timeout=3) as connection:
                # A reset frees the port at once.
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        except OSError as error:
            print(time.strftime("%T"), address, error, flush=True)
    time.sleep(0.002)
