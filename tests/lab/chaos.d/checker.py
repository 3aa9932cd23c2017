"""The invariants, as pure functions of a history (see history.py). Each yields (time, message) for every violation.

A slow observer must not cause a violation. So each rule uses the end of a measured interval that favors the product.
"""
import bisect
import collections
import itertools
import math
import re

MASTERS = 3
FROZEN_VIP_S = 2.6                         # docs/lease.md
PROBE_VALID_S = 15                         # rule 6 of the maintenance lock
EXIT_S = 30                                # a static pod's grace period
WITHDRAW_S = 15                            # three times the target, because the lab is busy
RETURN_S = 20                              # a machine boots, and a write that was under way arrives
CALM_S = 60                                # after another failure, the masters may not judge a node yet
UNREADABLE = re.compile("transform|decrypt|no matching (prefix|key)|StorageReadError|corrupt|decod", re.IGNORECASE)

Violation = collections.namedtuple("Violation", "invariant t message")


def select(events, type_, **fields):
    return [event for event in events if event["type"] == type_ and fields.items() <= event.items()]


def next_time(events, after, type_, **fields):
    return min((event["t"] for event in select(events, type_, **fields) if event["t"] > after), default=math.inf)


def fault_spans(events):
    return [(fault, next_time(events, fault["began"], "heal", id=fault["id"])) for fault in select(events, "fault")]


def landed(events):
    """Returns the faults that were in effect while a command of their step ran."""
    commands = [(command["t"], next_time(events, command["t"], "exit")) for command in select(events, "command")]
    return [fault for fault, healed in fault_spans(events)
            if any(start < healed and fault["began" if fault.get("fatal") else "t"] < end for start, end in commands)]


def no_lost_write(events):
    """Each object is a counter that clients increment by compare-and-swap."""
    acknowledged = [write for write in select(events, "write") if write["status"] in (200, 201)]
    for name in sorted({write["object"] for write in acknowledged}):
        writes = select(acknowledged, "write", object=name)
        times, highest = [write["t"] for write in writes], list(itertools.accumulate((write["value"] for write in writes), max))
        seen = set()
        for write in writes:
            if write["value"] in seen:
                yield write["t"], f"{name}: the value {write['value']} was acknowledged twice"
            seen.add(write["value"])
        for read in select(events, "read", object=name):
            n = bisect.bisect_left(times, read["began"])
            if n and "value" in read and (read["value"] is None or read["value"] < highest[n - 1]):
                found = "no object" if read["value"] is None else read["value"]
                yield read["t"], f"{name}: {highest[n - 1]} was acknowledged, but {read['server']} returned {found}"


def secrets_readable(events):
    """During faults, a read may fail for any reason but the stored data. At the end, it must succeed."""
    final = next_time(events, -1, "final")
    for read in select(events, "read"):
        if "secrets" in read["object"] and "error" in read and (read["began"] >= final or read["status"] == 500 and UNREADABLE.search(read["error"])):
            yield read["t"], f"{read['server']} cannot read {read['object']}: {read['error']}"


def one_owner(events):
    """Only a master whose agent was just frozen may have an address together with another master."""
    freezes = [fault for fault in select(events, "fault", kind="freeze") if fault["agent"]]
    spans = [span for span in select(events, "owners") if span["nodes"]]
    for span in spans:
        if len(span["nodes"]) < 2:
            continue
        frozen = {node for fault in freezes if fault["began"] <= span["t"] and span["until"] <= fault["t"] + FROZEN_VIP_S for node in fault["nodes"]}
        if len(set(span["nodes"]) - frozen) > 1:
            yield span["t"], f"{' and '.join(span['nodes'])} answered for {span['address']} in {span['samples']} consecutive samples"


def quorum_kept(events):
    """triarch must know of its own stops at once, and of another outage when its last probe has expired or predates the step."""
    outages = [(event["node"], event["t"], next_time(events, event["t"], "etcd", node=event["node"], running=True))
               for event in select(events, "etcd", running=False)]
    outages += [(node, fault["t"], healed) for fault, healed in fault_spans(events) if fault.get("isolates") for node in fault["nodes"]]
    stops = select(events, "stop")
    # A manifest that is put back quickly stops nothing.
    restarts = [stop for stop in select(stops, "stop", cause="manifest")
                if next_time(events, stop["after"], "etcd", node=stop["node"], running=False) < stop["t"] + EXIT_S]
    for stop in stops:
        step = max((event["t"] for event in select(events, "step") if event["t"] <= stop["t"]), default=0)
        probed = max(stop["after"] - PROBE_VALID_S, min(next_time(events, step, "command"), stop["after"]))
        down = {node: since for node, since, until in sorted(outages, reverse=True) if since <= stop["t"] < until}
        known = {node for node, since in down.items() if since <= probed}
        known |= {other["node"] for other in restarts
                  if other["t"] <= stop["t"] < next_time(events, other["t"], "etcd", node=other["node"], running=True)}
        known.discard(stop["node"])
        if stop["node"] not in down and MASTERS - 1 - len(known) <= MASTERS // 2:
            yield stop["t"], f"triarch stopped {stop['node']} ({stop['cause']}) while {' and '.join(sorted(known))} was down"


def database_kept(events):
    """triarch must know of its own evictions at once, and of another outage once Kubernetes can have reported it. A shutdown stops all members."""
    outages = [(event["node"], event["t"], next_time(events, event["t"], "database", node=event["node"], running=True))
               for event in select(events, "database", running=False)]
    # The member cannot tell an eviction from the orderly stop at a reboot that a fault has requested.
    reboots = [(node, fault["began"], healed) for fault, healed in fault_spans(events) if fault["kind"] == "reboot" for node in fault["nodes"]]
    planned = [event for event in select(events, "taken")
               if not any(node == event["node"] and since <= event["t"] <= until for node, since, until in reboots)]
    evictions = select(planned, "taken", cause="eviction")
    for taken in planned:
        node, t = taken["node"], taken["t"]
        step = max((event for event in select(events, "step") if event["t"] <= t), key=lambda event: event["t"], default={})
        if step.get("operation") == "shutdown" or any(name == node and since <= t < until + PROBE_VALID_S for name, since, until in outages):
            continue
        known = {name for name, since, until in outages if since + PROBE_VALID_S <= t < until}
        known |= {other["node"] for other in evictions if other["t"] <= t < next_time(events, other["t"], "database", node=other["node"], running=True)}
        if known - {node}:
            yield t, f"triarch took the database's member on {node} away ({taken['cause']}) while that on {' and '.join(sorted(known - {node}))} was down"
    for event in select(events, "kept"):
        if event["lost"]:
            yield event["t"], f"the database has lost {event['lost']} of {event['acknowledged']} acknowledged writes"


def power_outages(events):
    return [(event["node"], event["t"], next_time(events, event["t"], "power", node=event["node"], on=True)) for event in select(events, "power", on=False)]


def was_sick(events, node, start, end):
    """Tells whether a master had no etcd or a slow disk in this period, or failed a client's request."""
    spans = [(fault["began"], healed) for fault, healed in fault_spans(events) if fault["kind"] == "slow-disk" and node in fault["nodes"]]
    spans += [(event["t"], next_time(events, event["t"], "etcd", node=node, running=True)) for event in select(events, "etcd", node=node, running=False)]
    spans += [(read["began"], read["t"]) for read in select(events, "read", server=node) if read["status"] != 200]
    return any(since <= end and start <= until for since, until in spans)


def reachable_kept(events):
    """One cut link leaves a node reachable for a majority. Two at once may not. A sick master loses only its API server's endpoint."""
    faults = fault_spans(events)
    outages = power_outages(events) + [(node, fault["began"], healed) for fault, healed in faults if fault.get("isolates") for node in fault["nodes"]]
    for event in select(events, "withdrawn"):
        start, end = event["after"] - RETURN_S, event["t"]
        if event["service"] == "default/kubernetes" and was_sick(events, event["node"], start, end):
            continue
        cuts = sum(fault["kind"] == "partition" and fault["began"] <= end and start <= healed for fault, healed in faults)
        if cuts < 2 and not any(node == event["node"] and since <= end and start <= until for node, since, until in outages):
            yield event["t"], f"triarch withdrew {event['node']} from {event['service']}, although the node was reachable"


def dead_withdrawn(events):
    """This holds for a loss that is the only failure. The last ready endpoints of a Service stay."""
    outages = power_outages(events)
    faults = [(fault["began"], healed) for fault, healed in fault_spans(events) if fault["kind"] != "power"]
    for node, since, until in outages:
        others = faults + [outage[1:] for outage in outages if outage != (node, since, until)]
        others += [(event["t"], next_time(events, event["t"], "etcd", node=event["node"], running=True))
                   for event in select(events, "etcd", running=False) if event["node"] != node]
        alone_until = min([until] + [start for start, end in others if end > since - CALM_S])
        for sample in select(events, "endpoints"):
            for service, nodes in sample["ready"].items():
                if since + WITHDRAW_S <= sample["began"] and sample["t"] < alone_until and node in nodes and len(nodes) > 1:
                    yield sample["t"], f"{service} has a ready endpoint on {node}, which lost power {sample['began'] - since:.0f} s ago"


def no_pod_marked(events):
    for event in select(events, "marked"):
        if event["pods"]:
            yield event["t"], f"the cluster is healthy, but these pods are still marked as not ready: {', '.join(event['pods'])}"


def commands_truthful(events):
    for claim in select(events, "claim"):
        for problem in claim["problems"]:
            yield claim["t"], f"triarch reported success, but {problem}"


def recovers(events):
    for event in select(events, "settled") + select(events, "refused"):
        if event["problem"]:
            yield event["t"], event["problem"]


def no_test_error(events):
    for event in select(events, "error"):
        yield event["t"], event["problem"]


def enough_evidence(events):
    """A complete history must contain what the other invariants need, or they would pass vacuously."""
    steps, final = select(events, "step"), next_time(events, -1, "final")
    for step, end in zip(steps, [step["t"] for step in steps[1:]] + [final]):
        part = [event for event in events if step["t"] <= event["t"] < end]
        needs = {"acknowledged write": select(part, "write", status=200),
                 "read of a Secret": [read for read in select(part, "read", status=200) if "secrets" in read["object"]],
                 "owner of an address": [span for span in select(events, "owners") if span["nodes"] and span["t"] < end and span["until"] > step["t"]],
                 "inspected result": select(part, "claim"),
                 "health check": select(part, "settled"),
                 "observed eviction of the database": step["operation"] != "upgrade" or select(part, "taken", cause="eviction"),
                 "observed stop of a member": not step.get("stops") or select(part, "stop")}
        yield from ((step["t"], f"step {step['number']} has no {what}") for what, found in needs.items() if not found)
    unread = {write["object"] for write in select(events, "write")} - {read["object"] for read in select(events, "read", status=200) if read["began"] >= final}
    if not steps or unread:
        yield 0, "the history has no step, or lacks the final reads"
    if len({event["node"] for event in select(events, "etcd", running=True)}) < MASTERS:
        yield 0, "not every etcd member was observed"
    if len({event["node"] for event in select(events, "database", running=True)}) < MASTERS or not any(e["acknowledged"] for e in select(events, "kept")):
        yield 0, "the database was not observed"
    if not select(events, "endpoints") or not select(events, "marked"):
        yield 0, "the endpoints or the pods were not observed"
    if 2 * len(landed(events)) < sum(step["faults"] for step in steps):
        yield 0, "most faults missed their operation"


INVARIANTS = (no_lost_write, secrets_readable, one_owner, quorum_kept, database_kept, reachable_kept, dead_withdrawn, no_pod_marked,
              commands_truthful, recovers, no_test_error)


def check(events, complete=True):
    """Returns the first violation of each invariant, earliest first."""
    def first(invariants):
        return [Violation(invariant.__name__, *found) for invariant in invariants if (found := min(invariant(events), default=None))]
    return sorted(first(INVARIANTS), key=lambda violation: violation.t) or first([enough_evidence] if complete else [])
