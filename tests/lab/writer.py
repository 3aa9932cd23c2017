#!/usr/bin/env python3
"""Changes an object five times a second, and prints when each change was confirmed: a log for gap.py.

usage: writer.py KUBECONFIG

A connection proves that an API server has the address. A write also needs etcd's quorum and leader.
"""
import http.client
import itertools
import sys
import time

import podrunner_node

podrunner_node.TIMEOUT_S = 1
api = podrunner_node.Credentials(sys.argv[1])
for number in itertools.count():
    change = {"metadata": {"annotations": {"lab/writer": str(number)}}}
    try:
        if api.call("PATCH", "/api/v1/namespaces/default", change, "application/merge-patch+json")[0] == 200:
            print(time.monotonic_ns(), flush=True)
    except (OSError, http.client.HTTPException):
        pass
    time.sleep(0.2)
