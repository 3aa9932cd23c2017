#!/usr/bin/env python3
"""Summarizes what a client of workload.py experienced between two times (CLOCK_MONOTONIC).

usage: experience.py LOG FROM_NS TO_NS

Prints: the number of requests; how many failed; how many failed or needed a retry; the longest time without a success, in ms;
and when the last request that failed or needed a retry began, in ms after FROM_NS. Waits for requests that are still pending.
"""
import sys
import time
from collections import namedtuple

Request = namedtuple("Request", "number started done ok")
RETRY_NS = 4_500_000_000  # the resolver repeats a query after 5 s
PATIENCE_S = 30


def completed(path, end):
    """Returns all requests up to the first one that began after `end`."""
    limit = time.monotonic() + PATIENCE_S
    while time.monotonic() < limit:
        with open(path) as file:
            rows = [line.split() for line in file.read().split("\n")[:-1]]
        requests = sorted(Request(int(n), int(started), int(done), word == "ok") for n, started, done, word in rows)
        for index, request in enumerate(requests):
            if request.number != index:
                break
            if request.started > end:
                return requests[:index + 1]
        time.sleep(0.2)
    sys.exit(f"experience: the client of {path} has stopped")


def main(path, begin, end):
    requests = [request for request in completed(path, end) if request.started >= begin]
    lost = [request for request in requests if not request.ok or request.done - request.started > RETRY_NS]
    successes = sorted([begin, end] + [request.done for request in requests if request.ok and request.done < end])
    gap = max(b - a for a, b in zip(successes, successes[1:]))
    last = lost[-1].started - begin if lost else 0
    print(len(requests), sum(not request.ok for request in requests), len(lost), gap // 10**6, last // 10**6)


main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]))
