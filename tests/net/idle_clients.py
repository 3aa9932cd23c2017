#!/usr/bin/env python3
"""A TCP server that never sends, and clients that wait for it like idle watches.

usage: idle_clients.py serve PORT
       idle_clients.py connect PORT COUNT ADDRESS...

The clients print "connected", and then "reset N" once all N connections have been reset.
"""
import resource
import socket
import sys


def serve(port):
    listener = socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True, backlog=1024)
    print("listening", flush=True)
    held = []
    while True:
        held.append(listener.accept()[0])


def connect(port, count, addresses):
    clients = [socket.create_connection((address, port)) for address in addresses for _ in range(count)]
    print("connected", flush=True)
    reset = 0
    for client in clients:
        try:
            client.recv(1)
        except (ConnectionResetError, ConnectionAbortedError):
            reset += 1
    print("reset", reset, flush=True)


def main():
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    if sys.argv[1] == "serve":
        serve(int(sys.argv[2]))
    else:
        connect(int(sys.argv[2]), int(sys.argv[3]), sys.argv[4:])


main()
