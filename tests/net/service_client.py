#!/usr/bin/env python3
"""An application behind a Service address, and its client.

usage: service_client.py serve NAME PORT...       answers each connection with "NAME CLIENT_IP"
       service_client.py probe ADDRESS PORT LOG [PERIOD_MS]
       service_client.py ask INTERFACE OWN_IP ADDRESS   broadcasts an ARP request every 10 ms, which each owner answers

probe opens a new connection in each period (default: 10 ms), whether or not earlier ones have completed. It appends the
time of each success to LOG, in nanoseconds of CLOCK_MONOTONIC, for tests/lab/gap.py.
"""
import collections
import os
import select
import socket
import struct
import sys
import time

PATIENCE_NS = 200_000_000  # less than TCP's first retransmission, so a success shows that the path works now
RESET = struct.pack("ii", 1, 0)


def serve(name, *ports):
    listeners = [socket.create_server(("::", int(port)), family=socket.AF_INET6, dualstack_ipv6=True, backlog=1024)
                 for port in ports]
    while True:
        for listener in select.select(listeners, [], [])[0]:
            connection, peer = listener.accept()
            with connection:
                try:
                    connection.sendall(f"{name} {peer[0].removeprefix('::ffff:')}\n".encode())
                except OSError:
                    pass


def probe(address, port, log, period_ms="10"):
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    out = os.open(log, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
    pending, due = collections.OrderedDict(), 0
    while True:
        now = time.monotonic_ns()
        while pending and now - next(iter(pending.values())) > PATIENCE_NS:
            pending.popitem(last=False)[0].close()
        if now >= due:
            due = now + int(period_ms) * 1_000_000
            s = socket.socket(family, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
            s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
            if s.connect_ex((address, int(port))) in (0, 115):  # EINPROGRESS
                pending[s] = now
            else:
                s.close()
        for s in select.select([], list(pending), [], max(0, due - time.monotonic_ns()) / 1e9)[1]:
            if s.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0:
                os.write(out, b"%d\n" % time.monotonic_ns())
            del pending[s]
            s.close()


def ask(interface, own_ip, address):
    s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
    s.bind((interface, 0))
    mac = s.getsockname()[4]
    frame = struct.pack("!6s6sHHHBBH6s4s6s4s", b"\xff" * 6, mac, 0x0806, 1, 0x0800, 6, 4, 1,
                        mac, socket.inet_aton(own_ip), bytes(6), socket.inet_aton(address))
    while True:
        s.send(frame)
        time.sleep(0.01)


{"serve": serve, "probe": probe, "ask": ask}[sys.argv[1]](*sys.argv[2:])
