"""Sends or receives bytes over plain TCP, as a measure for transfers.

usage: plain.py receive | plain.py send ADDRESS MEBIBYTES
"""

import socket
import sys

PORT = 9999

if sys.argv[1] == "receive":
    with socket.create_server(("", PORT)) as server, server.accept()[0] as peer:
        while peer.recv(1 << 20):
            pass
else:
    with socket.create_connection((sys.argv[2], PORT)) as peer:
        peer.sendall(bytes(int(sys.argv[3]) << 20))
        peer.shutdown(socket.SHUT_WR)
        peer.recv(1)
