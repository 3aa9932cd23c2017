#!/usr/bin/env python3
"""The helpers of test_rtnl.sh.

usage: rtnl.py hold PAIRS         deletes that many veth pairs at once in a scratch namespace, which holds the RTNL lock.
                                  Prints "held" as soon as it is held, and then the longest wait for it in ms
       rtnl.py watchdog SOCKET    plays systemd's part. On SIGTERM, prints the longest time between two pings in ms
       rtnl.py client ADDRESS...  connects to port 6443 of each address every 20 ms. On SIGTERM, prints the number of
                                  requests and of failures
"""
import os
import signal
import socket
import struct
import subprocess
import sys
import threading
import time

GET_LOOPBACK = struct.pack("=IHHII4xi8x", 32, 18, 1, 1, 0, 1)  # RTM_GETLINK, NLM_F_REQUEST, index 1
PATIENCE_S = 0.5
# The deletion may not be preemptible. It gets the first CPU, and these helpers the last. The agents have to look after themselves.
CPUS = sorted(os.sched_getaffinity(0))


def hold(pairs):
    script = "".join(f"link add a{i} group 7 type veth peer name b{i}\n" for i in range(int(pairs)))
    subprocess.run(["ip", "netns", "add", "scratch"], check=True)
    subprocess.run(["ip", "-n", "scratch", "-batch", "-"], input=script.encode(), check=True)
    os.sched_setaffinity(0, CPUS[-1:])
    probe = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 0)
    longest = 0
    with subprocess.Popen(["taskset", "-c", str(CPUS[0]), "ip", "-n", "scratch", "link", "del", "group", "7"]) as deletion:
        while deletion.poll() is None:
            reporter = threading.Timer(0.1, print, ["held"], {"flush": True})
            reporter.start()
            begin = time.monotonic()
            probe.send(GET_LOOPBACK)
            longest = max(longest, time.monotonic() - begin)
            reporter.cancel()
            probe.recv(65536)
            time.sleep(0.01)
    subprocess.run(["ip", "netns", "del", "scratch"], check=True)
    print(round(longest * 1000))


def until_terminated(step):
    stop = []
    signal.signal(signal.SIGTERM, lambda *_: stop.append(True))
    print("ready", flush=True)
    while not stop:
        step()


def watchdog(path):
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    listener.bind(path)
    listener.settimeout(0.1)
    pings = []

    def receive():
        try:
            if listener.recv(4096) == b"WATCHDOG=1":
                pings.append(time.monotonic())
        except TimeoutError:
            pass

    until_terminated(receive)
    pings.append(time.monotonic())
    print(round(max(b - a for a, b in zip(pings, pings[1:])) * 1000))


def client(*addresses):
    results = []

    def ask():
        for address in addresses:
            try:
                with socket.create_connection((address, 6443), PATIENCE_S) as connection:
                    results.append(connection.recv(100) != b"")
            except OSError as error:
                print(address, error, file=sys.stderr)
                results.append(False)
        time.sleep(0.02)

    until_terminated(ask)
    print(len(results), results.count(False))


if sys.argv[1] != "hold":
    os.sched_setaffinity(0, CPUS[-1:])
    os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(1))
{"hold": hold, "watchdog": watchdog, "client": client}[sys.argv[1]](*sys.argv[2:])
