"""Fills a link as image pulls do: three parallel TCP transfers for up to 40 s, then a pause in which the queue drains.

usage: downloads.py receive
       downloads.py send ADDRESS SECONDS     prints the megabytes sent, and the longest handshake in ms
"""
import socket
import struct
import sys
import time
from concurrent.futures import ThreadPoolExecutor

PORT, LAYERS, PULL_S, PAUSE_S = 5000, 3, 40, 5
pool = ThreadPoolExecutor(100)


def drain(connection):
    with connection:
        while connection.recv(65536):
            pass


def receive():
    listener = socket.create_server(("", PORT))
    print("listening", flush=True)
    while True:
        pool.submit(drain, listener.accept()[0])


def transfer(address, end):
    sent = 0
    with socket.socket() as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"reno")  # stays in slow start until the queue is full
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, 32768)
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        connection.connect((address, PORT))
        while time.monotonic() < end:
            sent += connection.send(bytes(8192))
    return sent


def handshake_s(address):
    begun = time.monotonic()
    socket.create_connection((address, PORT)).close()
    return time.monotonic() - begun


def send(address, seconds):
    end, sent, longest = time.monotonic() + int(seconds), 0, 0
    while time.monotonic() < end:
        until = min(end, time.monotonic() + PULL_S)
        transfers = [pool.submit(transfer, address, until) for _ in range(LAYERS)]
        while time.monotonic() < until:
            longest = max(longest, handshake_s(address))
            time.sleep(0.3)
        sent += sum(t.result() for t in transfers)
        time.sleep(PAUSE_S if until < end else 0)
    print(sent // 10**6, int(longest * 1000))


{"receive": receive, "send": send}[sys.argv[1]](*sys.argv[2:])
