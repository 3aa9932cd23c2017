#!/usr/bin/env python3
"""Changes an object once a second, and prints the outcome and the seconds of each write.

usage: timed_writer.py KUBECONFIG SECONDS

Each write has its own thread, so that a stalled server does not reduce their number. A write fails after 5 s.
"""
import concurrent.futures
import http.client
import sys
import time

import podrunner_node

podrunner_node.TIMEOUT_S = 5
api = podrunner_node.Credentials(sys.argv[1])


def write(number):
    change = {"metadata": {"annotations": {"lab/writer": str(number)}}}
    begin = time.monotonic()
    try:
        status, _ = api.call("PATCH", "/api/v1/namespaces/default", change, "application/merge-patch+json")
    except (OSError, http.client.HTTPException):
        status = None
    seconds = time.monotonic() - begin
    return f"{'ok' if status == 200 and seconds <= podrunner_node.TIMEOUT_S else 'failed'} {seconds:.2f}"


with concurrent.futures.ThreadPoolExecutor(20) as pool:
    writes = []
    for count in range(int(sys.argv[2])):
        writes.append(pool.submit(write, count))
        time.sleep(1)
    print(*(future.result() for future in writes), sep="\n")
