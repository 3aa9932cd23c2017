"""Versions in the pod runner, for tests of upgrades. Nothing of it counts until a test writes /etc/triarch-lab/kubelet.

    /etc/triarch-lab/kubelet    the version of the kubelet's "package"
    /var/log/triarch-lab-skew   a line for each start that was refused

The real programs start at any skew, and go wrong later. Here what Kubernetes' policy forbids does not start.
"""
import os
import re
import sys

import yaml

KUBELET, SKEW = "/etc/triarch-lab/kubelet", "/var/log/triarch-lab-skew"
PROGRAMS = "/opt/kube"
MANIFESTS = "/etc/kubernetes/manifests"
LEAST_ETCD = {34: (3, 5, 21)}  # from that minor on


def words(path):
    return open(path).read().split() if os.path.exists(path) else []


def kubelet():
    return next(iter(words(KUBELET)), None)


def tag_of(container):
    return container.get("image", "").rpartition(":")[2]


def programs(tag):
    """Returns the directory of that minor version, or the default one if the lab does not have it."""
    directory = f"{PROGRAMS}/" + ".".join(map(str, numbers(tag)[:2]))
    return directory if os.path.isdir(directory) else f"{PROGRAMS}/default"


def numbers(tag):
    return tuple(int(n) for n in re.findall(r"\d+", tag)[:3])


def here(pod):
    """The version in this machine's manifest; None: it has none."""
    try:
        with open(f"{MANIFESTS}/{pod}.yaml") as file:
            return numbers(tag_of(yaml.load(file, yaml.CSafeLoader)["spec"]["containers"][0]))
    except FileNotFoundError:
        return None


def refuse(text):
    with open(SKEW, "a") as file:
        print(text, file=file)
    raise ValueError(text)


def check(name, tag):
    if not kubelet() or name == "etcd":
        return
    minor, api, etcd = numbers(tag)[1], here("kube-apiserver"), here("etcd")
    if name != "kube-apiserver":
        if api and not api[1] - 1 <= minor <= api[1]:
            refuse(f"{name} {tag} beside an API server of 1.{api[1]}")
        return
    for other in filter(None, (here("kube-controller-manager"), here("kube-scheduler"), numbers(kubelet()))):
        if other[1] > minor:
            refuse(f"{name} {tag} beside a client of 1.{other[1]}")
    if etcd and any(minor >= since and etcd < least for since, least in LEAST_ETCD.items()):
        refuse(f"{name} {tag} beside etcd {etcd}")


def check_kubelet(flags):
    minor, api = kubelet() and numbers(kubelet())[1], kubelet() and here("kube-apiserver")
    try:
        if api and not api[1] - 3 <= minor <= api[1]:
            refuse(f"kubelet {kubelet()} beside an API server of 1.{api[1]}")
        if minor and minor >= 35 and flags.pod_infra_container_image:
            refuse("unknown flag: --pod-infra-container-image")
    except ValueError as error:
        sys.exit(str(error))
