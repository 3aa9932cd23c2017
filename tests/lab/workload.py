#!/usr/bin/env python3
"""The lab's application and its clients.

usage: workload.py serve                       an HTTP server on port 8080 that answers with its pod's name and the client's address
       workload.py outside DIR ADDRESS RATE    a client of the application outside the cluster, with its log in DIR
       workload.py clients DIR [SERVICE RATE]  three clients in a pod, each with a log in DIR:

    dns          looks up the application's Service with the C library's resolver and its default timeout and retries
    application  sends a request to the application's Service
    kubernetes   requests /livez from the "kubernetes" Service

Each client starts RATE (5) requests a second, on a new socket, whether or not earlier ones have completed. A line of a log
is "NUMBER STARTED_NS DONE_NS ok|failed" (CLOCK_MONOTONIC); experience.py reads it. LOG.errors has the cause of each failure.
"""
import errno
import http.client
import itertools
import os
import signal
import socket
import ssl
import sys
import threading
import time

TIMEOUT_S = 3
SOURCE_PORTS = range(10000, 30000)
PORTS_PER_S = 100
CA = "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt"


def answer(connection, client):
    with connection:
        try:
            connection.settimeout(2 * TIMEOUT_S)  # only the client decides that a request is too slow
            connection.recv(4096)
            connection.sendall(f"HTTP/1.0 200 OK\r\n\r\n{socket.gethostname()} {client}\n".encode())
        except OSError:
            pass


def serve():
    listener = socket.create_server(("", 8080))
    while True:
        connection, (client, _) = listener.accept()
        threading.Thread(target=answer, args=(connection, client), daemon=True).start()


def connect(connection):
    """Connects from a source port that the clock selects, so that no port is used twice within 200 s.

    Conntrack keeps an unanswered SYN for 120 s, and sends a new connection from the same port to the same dead end. With the
    kernel's choice of ports, the requests that fail while a node boots would make others fail up to two minutes later.
    """
    for slot in itertools.count(int(time.monotonic() * PORTS_PER_S)):
        connection.source_address = ("", SOURCE_PORTS[slot % len(SOURCE_PORTS)])
        try:
            connection.connect()
            return
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise


def get(connection, path):
    try:
        connect(connection)
        connection.request("GET", path)
        return connection.getresponse().status == 200
    finally:
        connection.close()


def attempt(log, errors, number, request):
    started = time.monotonic_ns()
    try:
        ok = request()
    except (OSError, http.client.HTTPException) as error:
        os.write(errors, f"{number} {error!r}\n".encode())
        ok = False
    os.write(log, f"{number} {started} {time.monotonic_ns()} {'ok' if ok else 'failed'}\n".encode())


def repeat(directory, rate, requests):
    flags = os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_APPEND
    logs = {name: [os.open(f"{directory}/{name}{suffix}", flags, 0o644) for suffix in ("", ".errors")] for name in requests}
    for number in itertools.count():
        for name, request in requests.items():
            threading.Thread(target=attempt, args=(*logs[name], number, request), daemon=True).start()
        time.sleep(1 / int(rate))


def get_page(address):
    return get(http.client.HTTPConnection(address, 80, timeout=TIMEOUT_S), "/")


def outside(directory, address, rate):
    repeat(directory, rate, {"outside": lambda: get_page(address)})


def clients(directory, service="web", rate=5):
    address, api = os.environ[f"{service.upper()}_SERVICE_HOST"], os.environ["KUBERNETES_SERVICE_HOST"]
    context = ssl.create_default_context(cafile=CA)
    repeat(directory, rate, {
        "dns": lambda: socket.getaddrinfo(f"{service}.default.svc.cluster.local.", 80, socket.AF_INET)[0][4][0] == address,
        "application": lambda: get_page(address),
        "kubernetes": lambda: get(http.client.HTTPSConnection(api, 443, timeout=TIMEOUT_S, context=context), "/livez"),
    })


signal.signal(signal.SIGTERM, lambda *_: os._exit(0))  # PID 1 has no default action
{"serve": serve, "outside": outside, "clients": clients}[sys.argv[1]](*sys.argv[2:])
