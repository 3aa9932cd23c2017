#!/usr/bin/env python3
"""Creates a Deployment at the worst moment, when the active controller manager exits, and prints the ms until its pod has a node.

usage: new_pod.py KUBECONFIG LOG_OF_LEADERS NAME
"""
import http.client
import json
import sys
import time

import podrunner_node

DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
LIMIT_S = 400
podrunner_node.TIMEOUT_S = 1
api, name = podrunner_node.Credentials(sys.argv[1]), sys.argv[3]


def call(*request):
    try:
        return api.call(*request, limit=None)
    except (OSError, http.client.HTTPException):
        return None, b""


def wait_for(condition, pause_s):
    limit = time.monotonic() + LIMIT_S
    while not (result := condition()):
        if time.monotonic() > limit:
            sys.exit(f"new_pod: timed out waiting for {condition.__name__}")
        time.sleep(pause_s)
    return result


def exit_of_leader():
    ends = [line for line in leaders.readlines() if " kube-controller-manager " in line and line.endswith(" ends\n")]
    return ends and int(ends[0].split()[0])


def creation():
    pod = {"metadata": {"labels": {"app": name}},
           "spec": {"containers": [{"name": "web", "image": "lab.invalid/workload:1", "args": ["serve"]}],
                    "terminationGracePeriodSeconds": 0}}
    deployment = {"metadata": {"name": name}, "spec": {"selector": {"matchLabels": {"app": name}}, "template": pod}}
    return call("POST", DEPLOYMENTS, deployment)[0] in (201, 409)


def scheduling():
    status, text = call("GET", f"/api/v1/namespaces/default/pods?labelSelector=app%3D{name}", None)
    return status == 200 and any(pod["spec"].get("nodeName") for pod in json.loads(text)["items"])


with open(sys.argv[2]) as leaders:
    leaders.read()
    begin = wait_for(exit_of_leader, 0.02)
wait_for(creation, 0.05)
wait_for(scheduling, 0.1)
print((time.monotonic_ns() - begin) // 10**6)
call("DELETE", f"{DEPLOYMENTS}/{name}", None)
