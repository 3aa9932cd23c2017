#!/usr/bin/env python3
"""Announces two addresses with an interface's MAC address, without configuring them.

usage: claim.py INTERFACE IPV4 IPV6
"""
import socket
import struct
import sys

ALL_NODES = socket.inet_pton(socket.AF_INET6, "ff02::1")
ADVERTISEMENT, OVERRIDE = 136, 0x20000000


def arp(mac, ip):
    return b"\xff" * 6 + mac + struct.pack("!HHHBBH", 0x806, 1, 0x800, 6, 4, 1) + mac + ip + bytes(6) + ip


def advertisement(mac, ip):
    body = struct.pack("!I", OVERRIDE) + ip + b"\x02\x01" + mac
    size = 4 + len(body)
    covered = ip + ALL_NODES + struct.pack("!IIBx", size, socket.IPPROTO_ICMPV6, ADVERTISEMENT) + body
    checksum = -int.from_bytes(covered, "big") % 0xffff
    header = struct.pack("!HIHBB", 0x86dd, 6 << 28, size, socket.IPPROTO_ICMPV6, 255) + ip + ALL_NODES
    return b"\x33\x33" + ALL_NODES[12:] + mac + header + struct.pack("!BxH", ADVERTISEMENT, checksum) + body


with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as link:
    link.bind((sys.argv[1], 0))
    own = link.getsockname()[4]
    link.send(arp(own, socket.inet_aton(sys.argv[2])))
    link.send(advertisement(own, socket.inet_pton(socket.AF_INET6, sys.argv[3])))
