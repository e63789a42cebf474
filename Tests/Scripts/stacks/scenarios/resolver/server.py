#!/usr/bin/env python3
"""Answers every A query with one address, and prints each query's client and first label: server.py LISTEN ANSWER."""

import socket
import sys

server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind((sys.argv[1], 53))
while True:
    query, client = server.recvfrom(4096)
    end = query.index(0, 12) + 5
    is_address = query[end - 4 : end - 2] == b"\0\1"
    print(client[0], query[13 : 13 + query[12]].decode().lower(), flush=True)
    record = b"\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4" + socket.inet_aton(sys.argv[2]) if is_address else b""
    server.sendto(query[:2] + bytes([0x81, 0x80, 0, 1, 0, is_address, 0, 0, 0, 0]) + query[12:end] + record, client)
