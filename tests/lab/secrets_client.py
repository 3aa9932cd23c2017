#!/usr/bin/env python3
"""Writes, reads and lists Secrets through the VIP five times a second, and prints one line for each attempt.

usage: secrets_client.py KUBECONFIG

A line is "NANOSECONDS OUTCOME [DETAIL]". The outcome is ok; reconnect, if the connection broke, as it does when the VIP
moves; error, for an HTTP error; or wrong, if a Secret cannot be decrypted or has another value than was written.
"""
import base64
import http.client
import itertools
import json
import sys
import time

import podrunner_node

SECRETS = "/api/v1/namespaces/default/secrets"

podrunner_node.TIMEOUT_S = 5
api = podrunner_node.Credentials(sys.argv[1])


def log(*words):
    print(time.monotonic_ns(), *words, flush=True)


def request(method, path, body=None):
    """Repeats the request until it succeeds, and returns the response."""
    while True:
        try:
            status, reply = api.call(method, path, body, "application/merge-patch+json", None)
            if status == 200:
                log("ok")
                return json.loads(reply)
            text = reply.decode(errors="replace").strip()
            log("wrong" if "transform" in text or "decrypt" in text else "error", status, text[:300])
        except (OSError, http.client.HTTPException) as error:
            log("reconnect", error)
        time.sleep(0.1)


for number in itertools.count():
    data = {"value": base64.b64encode(f"plain-text-{number}".encode()).decode()}
    request("PATCH", SECRETS + "/client", {"data": data})
    if request("GET", SECRETS + "/client")["data"] != data:
        log("wrong", "value")
    request("GET", SECRETS + "?limit=500")
    time.sleep(0.2)
