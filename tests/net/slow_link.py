"""Relays the frames between two interfaces with a delay, because not every kernel has netem.

usage: slow_link.py INTERFACE INTERFACE FILE    The file has the delay of each direction in seconds, and may change.
"""
import collections
import pathlib
import select
import socket
import sys
import time

ALL_PROTOCOLS = 3


def open_interface(name):
    s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ALL_PROTOCOLS))
    s.bind((name, 0))
    return s


def without_checksum(frame):
    """A veth leaves the checksum to the hardware. UDP over IPv4 needs none."""
    is_udp = frame[12:15] == b"\x08\x00\x45" and frame[23] == socket.IPPROTO_UDP
    return frame[:40] + b"\0\0" + frame[42:] if is_udp else frame


def main():
    left, right = map(open_interface, sys.argv[1:3])
    queue = collections.deque()
    while True:
        timeout = max(queue[0][0] - time.monotonic(), 0) if queue else None
        for s in select.select([left, right], [], [], timeout)[0]:
            frame, address = s.recvfrom(65536)
            if address[2] != socket.PACKET_OUTGOING:
                delay = float(pathlib.Path(sys.argv[3]).read_text() or 0)
                queue.append((time.monotonic() + delay, right if s is left else left, without_checksum(frame)))
        while queue and queue[0][0] <= time.monotonic():
            _, s, frame = queue.popleft()
            s.send(frame)


main()
