#!/usr/bin/env python3
"""Summarizes what a client of workload.py experienced between two times (CLOCK_MONOTONIC).

usage: experience.py LOG FROM_NS TO_NS [OFF_NS]

Prints: the number of requests; how many failed; how many failed or needed a retry; the longest time without a success, in ms;
and when the last request that failed or needed a retry began, in ms after FROM_NS. Waits for requests that are still pending.

With OFF_NS, the time by which a node had lost power, it prints instead: the number of requests; how many failed, except those
that were connected by then; how many of those failed; the slowest success, in ms; and how many of the requests that began
more than 5 s after FROM_NS would have failed with a timeout of 1 s.
"""
import sys
import time
from collections import namedtuple

Request = namedtuple("Request", "number started done ok connected", defaults=[None])
RETRY_NS = 4_500_000_000  # the resolver repeats a query after 5 s
PATIENCE_S = 30
LATE_NS, SHORT_TIMEOUT_NS = 5 * 10**9, 10**9


def completed(path, end):
    """Returns all requests up to the first one that began after `end`."""
    limit = time.monotonic() + PATIENCE_S
    while time.monotonic() < limit:
        with open(path) as file:
            rows = [line.split() for line in file.read().split("\n")[:-1]]
        requests = sorted(Request(int(n), int(started), int(done), word == "ok", *map(int, rest)) for n, started, done, word, *rest in rows)
        for index, request in enumerate(requests):
            if request.number != index:
                break
            if request.started > end:
                return requests[:index + 1]
        time.sleep(0.2)
    sys.exit(f"experience: the client of {path} has stopped")


def print_outage(requests, begin, off):
    failed = [r for r in requests if not r.ok]
    accepted = [r for r in failed if r.connected and r.connected <= off]
    slowest = max((r.done - r.started for r in requests if r.ok), default=0)
    late = [r for r in requests if r.started > begin + LATE_NS and (not r.ok or r.done - r.started > SHORT_TIMEOUT_NS)]
    print(len(requests), len(failed) - len(accepted), len(accepted), slowest // 10**6, len(late))


def print_summary(requests, begin, end):
    lost = [request for request in requests if not request.ok or request.done - request.started > RETRY_NS]
    successes = sorted([begin, end] + [request.done for request in requests if request.ok and request.done < end])
    gap = max(b - a for a, b in zip(successes, successes[1:]))
    last = lost[-1].started - begin if lost else 0
    print(len(requests), sum(not request.ok for request in requests), len(lost), gap // 10**6, last // 10**6)


def main(path, begin, end, off=None):
    requests = [request for request in completed(path, end) if request.started >= begin]
    if off:
        print_outage(requests, begin, off)
    else:
        print_summary(requests, begin, end)


main(sys.argv[1], *map(int, sys.argv[2:]))
