#!/usr/bin/env python3
"""The API objects and the kubelet port of simulated workers; see simnodes.sh.

usage: simnodes.py create|run|withdrawn CLIENT_PEM WORKERS SERVICES

    create     three members, the workers, and SERVICES Services for each worker, with endpoints on three workers.
               Only the first tenth of the workers, which a test may cut off, has Pods and Leases.
    run        accepts connections on the kubelet's port, and updates each Node every five minutes, like a kubelet
    withdrawn  prints the number of endpoints that are not ready in the Services of that first tenth
"""
import http.client
import itertools
import json
import socket
import ssl
import sys
import threading
import time

REPLICAS = 3
STATUS_PERIOD_S = 300
SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
READY = [{"type": "Ready", "status": "True"}]
IMAGES = [{"names": [f"registry.example/app{i}@sha256:{i:064x}", f"registry.example/app{i}:1"], "sizeBytes": 10**8} for i in range(30)]


class Cluster:
    def __init__(self, pem, workers, services):
        context = ssl.create_default_context(cafile="/etc/kubernetes/pki/ca.crt")
        context.load_cert_chain(pem)
        self.connection = http.client.HTTPSConnection("10.77.0.1", 6443, context=context)
        self.workers = workers
        self.services = services
        self.mortal = range(workers // 10)

    def call(self, method, path, body=None):
        kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
        self.connection.request(method, path, body and json.dumps(body).encode(), {"Content-Type": f"application/{kind}"})
        response = self.connection.getresponse()
        text = response.read()
        if response.status >= 300:
            sys.exit(f"{method} {path}: {text.decode()}")
        return text

    def add_node(self, name, address, labels):
        status = {"addresses": [{"type": "InternalIP", "address": address}], "conditions": READY, "images": IMAGES}
        self.call("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": labels}, "status": status})

    def add_pod(self, name, worker):
        """Returns the pod's endpoint."""
        if worker in self.mortal:
            pods = "/api/v1/namespaces/default/pods"
            self.call("POST", pods, {"metadata": {"name": name}, "spec": {"nodeName": f"w{worker}", "containers": [{"name": "a", "image": "a"}]}})
            self.call("PATCH", f"{pods}/{name}/status", {"status": {"phase": "Running", "conditions": READY}})
        return {"addresses": [f"10.244.{worker // 250}.{worker % 250 + 1}"], "nodeName": f"w{worker}",
                "conditions": {"ready": True, "serving": True, "terminating": False},
                "targetRef": {"kind": "Pod", "namespace": "default", "name": name}}

    def add_service(self, name, first):
        workers = [(first + i * self.workers // REPLICAS) % self.workers for i in range(REPLICAS)]
        labels = {"kubernetes.io/service-name": name, "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io"}
        if any(w in self.mortal for w in workers):
            labels["mortal"] = ""
        spec = {"selector": {"app": name}, "ports": [{"port": 80}]}
        self.call("POST", "/api/v1/namespaces/default/services", {"metadata": {"name": name}, "spec": spec})
        self.call("POST", SLICES, {"metadata": {"name": name, "labels": labels}, "addressType": "IPv4", "ports": [{"port": 80}],
                                   "endpoints": [self.add_pod(f"{name}-674b8bbfcf-{w}", w) for w in workers]})

    def create(self):
        for i in 1, 2, 3:
            self.add_node(f"n{i}", f"10.77.0.{i}", {"node-role.kubernetes.io/control-plane": ""})
        for w in range(self.workers):
            self.add_node(f"w{w}", f"10.78.{w // 250}.{w % 250 + 1}", {})
            for i in range(self.services):
                self.add_service(f"application-{w}-{i}", w)
        for w in self.mortal:
            self.call("POST", "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases",
                      {"metadata": {"name": f"w{w}"}, "spec": {"leaseDurationSeconds": 40, "renewTime": timestamp()}})

    def run(self):
        threading.Thread(target=accept, daemon=True).start()
        for w in itertools.cycle(range(len(self.mortal), self.workers)):
            self.call("PATCH", f"/api/v1/nodes/w{w}/status", {"status": {"conditions": [{**READY[0], "lastHeartbeatTime": timestamp()}]}})
            time.sleep(STATUS_PERIOD_S / self.workers)

    def withdrawn(self):
        slices = json.loads(self.call("GET", SLICES + "?labelSelector=mortal&resourceVersion=0"))["items"]
        print(sum(REPLICAS - sum(e["conditions"]["ready"] for e in s["endpoints"]) for s in slices))


def timestamp():
    return time.strftime("%Y-%m-%dT%H:%M:%S.000000Z", time.gmtime())


def accept():
    listener = socket.create_server(("", 10250), backlog=4096)
    while True:
        listener.accept()[0].close()


getattr(Cluster(sys.argv[2], int(sys.argv[3]), int(sys.argv[4])), sys.argv[1])()
