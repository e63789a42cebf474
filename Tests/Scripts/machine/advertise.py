#!/usr/bin/python3
"""Sends one router advertisement with a /64 prefix (RFC 4861, 4.2).

usage: advertise.py INTERFACE PREFIX SECONDS
"""

import socket
import struct
import sys

interface, prefix, seconds = sys.argv[1], socket.inet_pton(socket.AF_INET6, sys.argv[2]), int(sys.argv[3])
header = struct.pack("!BBHBBHII", 134, 0, 0, 64, 0, seconds, 0, 0)
option = struct.pack("!BBBBIII", 3, 4, 64, 0xC0, seconds, seconds, 0) + prefix
with socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as sender:
    sender.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
    sender.sendto(header + option, ("ff02::1", 0, 0, socket.if_nametoindex(interface)))
