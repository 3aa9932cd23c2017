#!/usr/bin/env python3
"""Clients that all resume their watches at once, as client-go does after a reset, beside an operator that renews its Lease.

usage: reconnect.py TOKEN_FILE PID_OF_API_SERVER CLIENTS
"""
import asyncio
import http.client
import json
import os
import ssl
import sys
import time
from pathlib import Path

import h2.connection
import h2.events

HOST, PORT = "10.9.0.1", 6443
TOKEN = "Bearer " + Path(sys.argv[1]).read_text().strip()
WATCHES = ("/api/v1/nodes?", "/api/v1/services?", "/api/v1/namespaces?", "/apis/discovery.k8s.io/v1/endpointslices?",
           "/api/v1/pods?fieldSelector=spec.nodeName%3Dw{}&")


def context(protocol):
    result = ssl.create_default_context(cafile="/etc/kubernetes/pki/ca.crt")
    result.set_alpn_protocols([protocol])
    return result


def call(connection, method, path, body=None):
    connection.request(method, path, body, {"Authorization": TOKEN, "Content-Type": "application/apply-patch+yaml"})
    response = connection.getresponse()
    if response.status >= 300:
        sys.exit(f"{method} {path} returned HTTP {response.status}")
    return json.load(response)


def processor_seconds():
    fields = Path(f"/proc/{sys.argv[2]}/stat").read_text().split()
    return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


async def resume(number, tls, versions):
    """Returns the open connection, and the number of watches that were rejected."""
    reader, writer = await asyncio.open_connection(HOST, PORT, ssl=tls)
    connection = h2.connection.H2Connection()
    connection.initiate_connection()
    for watch, version in zip(WATCHES, versions):
        path = f"{watch.format(number)}watch=1&resourceVersion={version}"
        headers = [(":method", "GET"), (":scheme", "https"), (":authority", HOST), (":path", path), ("authorization", TOKEN)]
        connection.send_headers(connection.get_next_available_stream_id(), headers, end_stream=True)
    statuses = []
    while len(statuses) < len(WATCHES):
        writer.write(connection.data_to_send())
        data = await reader.read(65536)
        if not data:
            sys.exit("the API server has closed a connection")
        statuses += [dict(event.headers)[b":status"] for event in connection.receive_data(data) if isinstance(event, h2.events.ResponseReceived)]
    return writer, len(statuses) - statuses.count(b"200")


def renew(connection, clients):
    """Returns the longest time that a renewal took while the clients reconnected."""
    longest = 0
    while not clients.done():
        begun = time.monotonic()
        lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "operator"},
                 "spec": {"holderIdentity": str(begun)}}
        call(connection, "PATCH", "/apis/coordination.k8s.io/v1/namespaces/default/leases/operator?fieldManager=operator", json.dumps(lease))
        longest = max(longest, time.monotonic() - begun)
        time.sleep(0.1)
    return longest


async def main(count):
    operator, tls = http.client.HTTPSConnection(HOST, PORT, context=context("http/1.1")), context("h2")
    versions = [call(operator, "GET", watch.format(0) + "limit=1")["metadata"]["resourceVersion"] for watch in WATCHES]
    begun, used = time.monotonic(), processor_seconds()
    clients = asyncio.gather(*(resume(number, tls, versions) for number in range(count)))
    longest = await asyncio.to_thread(renew, operator, clients)
    print(f"{count} clients resumed {count * len(WATCHES)} watches in {time.monotonic() - begun:.1f} s; "
          f"{sum(rejected for _, rejected in await clients)} were rejected. The API server used {processor_seconds() - used:.1f} s "
          f"of processor time, and the slowest renewal took {longest:.2f} s")


asyncio.run(main(int(sys.argv[3])))
