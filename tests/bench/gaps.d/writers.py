#!/usr/bin/env python3
"""Concurrent writes, and what they show about an interruption. Times are CLOCK_MONOTONIC.

usage: writers.py write KUBECONFIG       prints "END_NS BEGIN_NS RESULT" for each write until it is killed
       writers.py report LOG FROM_NS     prints the longest gap in ms, the writes that failed in flight, and the other failures

A write begins every 50 ms, on a connection and an object of its own, so one that hangs delays no other. It times out after 1 s.
Failures less than 0.5 s apart belong to one interruption. Only those that began in its first 0.1 s count as in flight.
"""
import concurrent.futures
import http.client
import itertools
import os
import sys
import time

import podrunner_node

PERIOD_S = 0.05
WRITERS = 40
IN_FLIGHT_NS = 100_000_000
APART_NS = 500_000_000


def write(api, number):
    name = f"writer-{number % WRITERS}"
    body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"at": str(time.monotonic_ns())}}
    begin = time.monotonic_ns()
    try:
        status, _ = api.call("PATCH", f"/api/v1/namespaces/default/configmaps/{name}?fieldManager=writer", body,
                             "application/apply-patch+yaml")
        result = "ok" if status in (200, 201) else f"HTTP-{status}"
    except (OSError, http.client.HTTPException) as error:
        result = type(error).__name__
    os.write(1, f"{time.monotonic_ns()} {begin} {result}\n".encode())


def keep_writing(kubeconfig):
    podrunner_node.TIMEOUT_S = 1
    api = podrunner_node.Credentials(kubeconfig)
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        for number in itertools.count():
            pool.submit(write, api, number)
            time.sleep(PERIOD_S)


def count_in_flight(failures):
    count, first, previous = 0, 0, -APART_NS
    for begin in failures:
        if begin - previous >= APART_NS:
            first = begin
        count += begin - first <= IN_FLIGHT_NS
        previous = begin
    return count


def report(path, since):
    with open(path) as file:
        writes = sorted((int(end), int(begin), result) for end, begin, result in map(str.split, file))
    done = [end for end, _, result in writes if result == "ok"]
    failures = sorted(begin for end, begin, result in writes if result != "ok" and end >= since)
    gaps = [b - a for a, b in zip(done, done[1:]) if b > since]
    has_recovered = gaps and writes[-1][0] - done[-1] < APART_NS
    in_flight = count_in_flight(failures)
    print(max(gaps) // 10**6 if has_recovered else "none", in_flight, len(failures) - in_flight)


if sys.argv[1] == "write":
    keep_writing(sys.argv[2])
else:
    report(sys.argv[2], int(sys.argv[3]))
