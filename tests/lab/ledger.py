#!/usr/bin/env python3
"""Creates ConfigMaps with the label "ledger", ten a second, and prints the name of each one that the API server acknowledged.

usage: ledger.py KUBECONFIG
"""
import http.client
import sys
import time

import podrunner_node

api = podrunner_node.Credentials(sys.argv[1])
while True:
    metadata = {"name": f"ledger-{time.monotonic_ns()}", "labels": {"ledger": ""}}
    try:
        if api.call("POST", "/api/v1/namespaces/default/configmaps", {"metadata": metadata})[0] == 201:
            print(metadata["name"], flush=True)
    except (OSError, http.client.HTTPException):
        pass
    time.sleep(0.1)
