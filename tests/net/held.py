"""TCP connections that stay open, and log what becomes of them.

usage: held.py serve              an echo server on port 8080
       held.py PORT ADDRESS...    opens two connections to each address. One sends twice a second, and the other is idle

Each connection prints "PORT open", and "PORT broken" after an error.
"""
import contextlib
import os
import socket
import sys
import threading
import time


def echo(connection):
    with connection, contextlib.suppress(OSError):
        while connection.send(connection.recv(1)):
            pass


def serve():
    listener = socket.create_server(("", 8080), family=socket.AF_INET6, dualstack_ipv6=True)
    while True:
        threading.Thread(target=echo, args=listener.accept()[:1]).start()


def hold(port, address, sends):
    with contextlib.suppress(OSError), socket.create_connection((address, port)) as connection:
        os.write(1, f"{port} open\n".encode())
        while (not sends or connection.send(b"?")) and connection.recv(1):
            time.sleep(0.5)
    os.write(1, f"{port} broken\n".encode())


if sys.argv[1] == "serve":
    serve()
for target in sys.argv[2:]:
    for mode in True, False:
        threading.Thread(target=hold, args=(sys.argv[1], target, mode)).start()
