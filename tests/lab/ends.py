#!/usr/bin/env python3
"""When the certificates of a machine end, by the files of its tree: `NAME SECONDS_SINCE_1970`, names as of kubeadm.

usage: ends.py ROOT
"""
import base64
import os
import ssl
import sys
import tempfile

import yaml

PAIRS = {name: f"etc/kubernetes/pki/{name}.crt" for name in
         ("apiserver", "apiserver-kubelet-client", "apiserver-etcd-client", "front-proxy-client")}
PAIRS |= {f"etcd-{name}": f"etc/kubernetes/pki/etcd/{name}.crt" for name in ("server", "peer", "healthcheck-client")}
PAIRS |= {name: f"etc/triarch/pki/{name}.crt" for name in ("enroll", "healthcheck-client")}
CONFIGS = ("admin", "controller-manager", "scheduler")
KUBELET = "var/lib/kubelet/pki"


def end_of(pem):
    with tempfile.NamedTemporaryFile() as file:  # a test polls this, and starting openssl takes 50 ms
        file.write(pem)
        file.flush()
        return int(ssl.cert_time_to_seconds(ssl._ssl._test_decode_cert(file.name)["notAfter"]))


def read(path):
    with open(path, "rb") as file:
        return file.read()


def main(root):
    for name, path in PAIRS.items():
        print(name, end_of(read(f"{root}/{path}")))
    for name in CONFIGS:
        user = yaml.safe_load(read(f"{root}/etc/kubernetes/{name}.conf"))["users"][0]["user"]
        print(f"{name}.conf", end_of(base64.b64decode(user["client-certificate-data"])))
    link = os.readlink(f"{root}/{KUBELET}/kubelet-client-current.pem")
    print("kubelet.conf", end_of(read(f"{root}/{KUBELET}/{os.path.basename(link)}")))


main(sys.argv[1])
