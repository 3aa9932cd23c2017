#!/usr/bin/env python3
"""Creates the objects of a careless tenant in the namespace `team`, faster than kubectl; see test_tenants.sh.

usage: tenant_objects.py CLIENT_PEM NODE
"""
import http.client
import json
import ssl
import sys

context = ssl.create_default_context(cafile="/etc/kubernetes/pki/ca.crt")
context.load_cert_chain(sys.argv[1])
connection = http.client.HTTPSConnection("10.77.0.1", 6443, context=context)
node = sys.argv[2]


def create(group, resource, body):
    connection.request("POST", f"/{group}/namespaces/team/{resource}", json.dumps(body).encode(), {"Content-Type": "application/json"})
    response = connection.getresponse()
    text = response.read()
    if response.status != 201:
        sys.exit(f"{resource}: {text[:300]}")


# Each of these needs more than 20 MiB when it is parsed.
for i in range(4):
    create("api/v1", "services", {"metadata": {"name": f"large{i}", "annotations": {f"{j:x}": "" for j in range(50000)}},
                                  "spec": {"ports": [{"port": 80}]}})
# These exceed the limit for one response.
for i in range(70):
    create("api/v1", "pods", {"metadata": {"name": f"p{i}", "annotations": {"config": "x" * 250000}},
                              "spec": {"nodeName": node, "containers": [{"name": "c", "image": "c"}]}})
endpoints = [{"addresses": [f"10.244.9.{j + 1}"], "nodeName": node if j else "n1", "targetRef": {"kind": "Pod", "name": f"p{j}"}}
             for j in range(100)]
for i in range(40):
    labels = {"kubernetes.io/service-name": f"s{i}", "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io"}
    create("apis/discovery.k8s.io/v1", "endpointslices", {"metadata": {"name": f"s{i}", "labels": labels}, "addressType": "IPv4",
                                                          "endpoints": endpoints})
