#!/usr/bin/env python3
"""Changes an object five times a second, and prints when each change was confirmed: a log for gap.py.

usage: writer.py KUBECONFIG [TIMEOUT_S LOG_OF_FAILURES]

A connection proves that an API server has the address. A write also needs etcd's quorum and leader.
"""
import http.client
import itertools
import sys
import time

import podrunner_node

podrunner_node.TIMEOUT_S = float(sys.argv[2]) if len(sys.argv) > 2 else 1
failures = open(sys.argv[3] if len(sys.argv) > 3 else "/dev/null", "w")
api = podrunner_node.Credentials(sys.argv[1])
for number in itertools.count():
    change = {"metadata": {"annotations": {"lab/writer": str(number)}}}
    try:
        if api.call("PATCH", "/api/v1/namespaces/default", change, "application/merge-patch+json")[0] == 200:
            print(time.monotonic_ns(), flush=True)
        else:
            print(time.monotonic_ns(), "rejected", file=failures, flush=True)
    except (OSError, http.client.HTTPException) as error:
        print(time.monotonic_ns(), error, file=failures, flush=True)
    time.sleep(0.2)
