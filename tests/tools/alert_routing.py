#!/usr/bin/env python3
"""Checks where the alerts lead: their links into the manual, and which of them a real Alertmanager lets through.

usage: alert_routing.py RULES ALERTMANAGER_CONFIG DIRECTORY      in a network namespace of its own
"""
import json
import pathlib
import re
import subprocess
import sys
import time
import urllib.request

import yaml

MANUAL = "file:///usr/share/doc/triarch/"
DEAD = "MasterUnreachable/host3 NodeUnreachable/host3 AgentDown/host3"
NO_QUORUM = f"QuorumLost VIPWithoutOwner ServiceAddressWithoutOwner NoFailureTolerance MasterUnhealthy/host1 NodesNotWatched/host1 {DEAD}"

# The alerts that fire, and those that are sent. Each case is a cluster, so none may inhibit another.
CASES = [
    (DEAD, "MasterUnreachable/host3"),
    (DEAD + " AgentDown/host1 NodeUnreachable/w1 NodeNotReady/w1", "MasterUnreachable/host3 AgentDown/host1 NodeUnreachable/w1"),
    (DEAD + " NoFailureTolerance EtcdDiskFilling/host3", "MasterUnreachable/host3 NoFailureTolerance EtcdDiskFilling/host3"),
    (NO_QUORUM, "QuorumLost"),
    (NO_QUORUM + " AllMastersDown", "AllMastersDown"),
    (NO_QUORUM + " WrongClusterData/host1 CAExpiring", "QuorumLost WrongClusterData/host1 CAExpiring"),
    ("VIPWithoutOwner ServiceAddressWithoutOwner NodeNotReady/w1", "VIPWithoutOwner"),
    ("MasterUnhealthy/host1 ComponentUnhealthy/host1 NodeNotReady/host1 NodeNotReady/w1", "MasterUnhealthy/host1 NodeNotReady/w1"),
    ("WrongClusterData/host1 MasterUnhealthy/host1 NodesNotWatched/host1", "WrongClusterData/host1"),
    ("ComponentWithoutLeader ComponentUnhealthy/host1 ComponentUnhealthy/host2", "ComponentWithoutLeader"),
    ("MaintenanceHalted RolloutHalted MaintenanceOverdue/host1", "MaintenanceHalted"),
    ("MaintenanceOverdue/host1 NoFailureTolerance", "NoFailureTolerance"),
    ("MaintenanceOverdue/host1", "MaintenanceOverdue/host1"),
    ("EtcdDiskFilling/host1 NodeFinding/host1 NodeFinding/host2", "EtcdDiskFilling/host1 NodeFinding/host2"),
]


def broken_links(rules):
    for name, rule in rules.items():
        url = rule["annotations"].get("runbook_url", "")
        path, _, anchor = url.removeprefix(MANUAL).partition("#")
        page = pathlib.Path(path)
        headings = re.findall(r"(?m)^#+ (.*)", page.read_text(encoding="utf-8")) if url.startswith(MANUAL) and page.is_file() else []
        if anchor not in [re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings]:
            yield f"{name} links to {url!r}, which is not a section of the manual"


def request(path, body=None):
    message = urllib.request.Request(f"http://127.0.0.1:9093/{path}", body and json.dumps(body).encode(), {"Content-Type": "application/json"})
    return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(message, timeout=30).read()


def sent_by_case():
    sent = [set() for _ in CASES]
    for alert in json.loads(request("api/v2/alerts?inhibited=false")):
        sent[int(alert["labels"]["job"])].add(alert["annotations"]["case"])
    return sent


def wrong_cases(rules):
    alerts = []
    for job, (firing, _) in enumerate(CASES):
        for alert in firing.split():
            name, _, node = f"Triarch{alert}".partition("/")
            labels = rules[name]["labels"] | {"alertname": name, "job": str(job), "check": "DiskSpace"} | ({"node": node} if node else {})
            alerts.append({"labels": labels, "annotations": {"case": alert}})
    deadline, wrong = time.monotonic() + 30, ["Alertmanager does not answer"]
    while wrong and time.monotonic() < deadline:
        time.sleep(0.2)
        try:
            request("api/v2/alerts", alerts)
            wrong = [f"of {firing}, these are sent: {sorted(sent)}" for (firing, expected), sent in zip(CASES, sent_by_case())
                     if sent != set(expected.split())]
        except OSError:
            continue
    return wrong


def main(rules_file, config, directory):
    with open(rules_file, encoding="utf-8") as f:
        rules = {rule["alert"]: rule for rule in yaml.safe_load(f)["groups"][0]["rules"] if "alert" in rule}
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with subprocess.Popen(["prometheus-alertmanager", "--config.file", config, "--storage.path", directory, "--log.level", "error",
                           "--web.listen-address", "127.0.0.1:9093", "--cluster.listen-address", ""]) as alertmanager:
        try:
            failures = [*broken_links(rules), *wrong_cases(rules)]
        finally:
            alertmanager.kill()
    print(f"checked the links of {len(rules)} alerts, and {len(CASES)} cases of inhibition")
    return "\n".join(failures) or None


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
