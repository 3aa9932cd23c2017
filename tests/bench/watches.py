#!/usr/bin/env python3
"""Idle watches through the "kubernetes" Service, without TCP keepalive or HTTP/2 pings. Runs in a pod.

usage: watches.py CONFIGMAP FIRST_PORT COUNT

Each watch has its own source port, and waits for the creation of the ConfigMap. Prints "open" when all are established,
and then "served|freed PORT NS" (CLOCK_MONOTONIC) for each watch that gets the event, or whose connection ends.
"""
import http.client
import os
import pathlib
import ssl
import sys
import threading
import time

ACCOUNT = pathlib.Path("/var/run/secrets/kubernetes.io/serviceaccount")


def open_watch(name, port):
    connection = http.client.HTTPSConnection(os.environ["KUBERNETES_SERVICE_HOST"], 443, source_address=("", port),
                                             context=ssl.create_default_context(cafile=ACCOUNT / "ca.crt"))
    connection.request("GET", f"/api/v1/namespaces/default/configmaps?watch=1&fieldSelector=metadata.name={name}",
                       headers={"Authorization": "Bearer " + (ACCOUNT / "token").read_text()})
    response = connection.getresponse()
    if response.status != 200:
        sys.exit(f"the watch failed with HTTP {response.status}")
    return response


def wait(port, response):
    try:
        served = b'"ADDED"' in response.readline()
    except (OSError, http.client.HTTPException):
        served = False
    os.write(1, f"{'served' if served else 'freed'} {port} {time.monotonic_ns()}\n".encode())


def main(name, first, count):
    for port in range(first, first + count):
        threading.Thread(target=wait, args=(port, open_watch(name, port))).start()
    os.write(1, b"open\n")


main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]))
