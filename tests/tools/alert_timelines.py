#!/usr/bin/env python3
"""Prints promtool's tests of whole faults: which alerts fire in each phase, and that none is resolved in between.

usage: alert_timelines.py RULES
"""
import json
import sys

STEP_S = 15
MASTERS = ("host1", "host2", "host3")
VIP = 'vip="10.0.0.9"'


def cluster(off=(), unscraped=(), dropped=(), holder="host1", job="triarch", cold=False, knows_owner=True, extra=None):
    """Returns the series of three masters. `dropped` lacks even `up`. Each agent that is scraped has the `extra` series."""
    series, quorum = {}, len(off) < 2
    for number, name in enumerate(MASTERS):
        target = f'job="{job}",instance="10.0.0.{number + 1}:7645"'
        if name in dropped:
            continue
        series[f"up{{{target}}}"] = int(name not in off + unscraped)
        if name in off + unscraped:
            continue
        own = {f'info{{node="{name}"}}': 1, "uptime_seconds{}": "phase" if cold else 86400, "etcd_has_leader{}": int(quorum),
               f'vip_state{{{VIP},state="active"}}': int(quorum and name == holder), "vip_unusable{}": 0,
               "failure_tolerance{}": int(not off), "nodes_watched{}": int(quorum), "maintenance_lock_held{}": 0}
        own |= {f'member_session{{member="{other}"}}': int(other not in off) for other in MASTERS if other != name}
        if knows_owner:
            own[f"vip_has_owner{{{VIP}}}"] = int(quorum and holder is not None)
        series |= {"triarch_" + key.replace("{", "{" + target + ","): value for key, value in (own | (extra or {})).items()}
    return series


def failed(node, evidence="probe", action="withdrawn"):
    return {f'node_failure_info{{node="{node}",evidence="{evidence}",action="{action}"}}': 1}


def lock(node, step="command"):
    return {f'maintenance_lock_holder_info{{node="{node}",step="{step}"}}': 1, "maintenance_lock_held{}": 1}


def dead(node):
    return f"MasterUnreachable/{node} NodeUnreachable/{node} AgentDown/{node}"


def survives_outage(alerts, minutes, **fault):
    """The alerts fire, stay while service discovery has dropped all masters, and are resolved when those are healthy."""
    return [(minutes, cluster(**fault), alerts), (2, cluster(dropped=MASTERS), alerts + " AllMastersDown"),
            (3, cluster(), "")]


HEALTHY = (1, cluster(), "")
OTHER_CLUSTER = cluster(job="triarch-edge")
TWO_LOST = "QuorumLost VIPWithoutOwner MasterUnreachable/host1 MasterUnreachable/host2 AgentDown/host1 AgentDown/host2"
ALL_AGENTS = "AgentDown/host1 AgentDown/host2 AgentDown/host3"
STARTING = {"etcd_has_leader{}": 0, "vip_unusable{}": 1, 'component_has_leader{component="kube-scheduler"}': 0}
REBOOT = cluster(off=("host3",), extra=lock("host3") | failed("host3"))
UNHEALTHY = {'triarch_class{job="triarch",instance="10.0.0.3:7645",class="healthy"}': 0}
NO_SCHEDULER = {'triarch_component_state{job="triarch",instance="10.0.0.3:7645",component="kube-scheduler",state="notRunning"}': 1}
WRONG_DATA = 'triarch_cluster_identity{job="triarch",instance="10.0.0.3:7645",result="%s"}'

# Each phase is (minutes, series, the alerts at its end). No other alert may fire in it, except those of the phase before.
TIMELINES = {
    "two masters are lost, then the third, and all return": [
        HEALTHY, (3, cluster(off=MASTERS[:2]), TWO_LOST),
        (12, cluster(off=MASTERS), TWO_LOST + " AgentDown/host3 AllMastersDown"),
        (2, cluster(cold=True, holder=None, extra=STARTING), "QuorumLost VIPWithoutOwner"),
        (3, cluster(), "")],
    "service discovery drops one of two clusters": [
        (1, cluster() | OTHER_CLUSTER, ""), (12, OTHER_CLUSTER, "AllMastersDown"), (3, cluster() | OTHER_CLUSTER, "")],
    "a cold start in which one master stays alone": [
        HEALTHY, (4, cluster(off=MASTERS), "AllMastersDown " + ALL_AGENTS),
        (2, cluster(off=MASTERS[:2], cold=True), "AllMastersDown AgentDown/host1 AgentDown/host2"),
        (3, cluster(off=MASTERS[:2]), TWO_LOST)],
    "a cold start, also of Prometheus": [(2.5, cluster(cold=True, holder=None, extra=STARTING), ""), HEALTHY],
    "a cold start that fails": [(5, cluster(cold=True, extra={"vip_unusable{}": 1}), "VIPUnusable")],
    "the last master has just started": [
        (0.5, cluster(cold=True), ""), (1, cluster(off=MASTERS[:2], cold=True), "QuorumLost MasterUnreachable/host1 MasterUnreachable/host2")],
    "the guard removes the VIP when the majority is lost": [
        (1, cluster(extra={"vip_guard_removals_total{}": 0}), ""),
        (3, cluster(off=MASTERS[:2], extra={"vip_guard_removals_total{}": 1}), TWO_LOST),
        (4, cluster(extra={"vip_guard_removals_total{}": 1}), "")],
    "the guard removes the VIP otherwise": [
        (1, cluster(dropped=MASTERS[1:], extra={"vip_guard_removals_total{}": 0}), ""),
        (2, cluster(dropped=MASTERS[1:], extra={"vip_guard_removals_total{}": 1}), "AgentDelayed/host1")],
    "the holder cannot be scraped": [HEALTHY, (4, cluster(unscraped=("host1",)), "AgentDown/host1"), HEALTHY],
    "the same, and no agent tells the holder": [HEALTHY, (4, cluster(unscraped=("host1",), knows_owner=False), "AgentDown/host1")],
    "the VIP has no holder, and a master cannot be scraped": [
        HEALTHY, (3, cluster(unscraped=("host1",), holder=None), "VIPWithoutOwner AgentDown/host1")],
    "a power loss, and out-of-service": [
        HEALTHY, (3, cluster(off=("host3",), extra=failed("host3")), dead("host3")),
        (0.5, cluster(off=("host3",), extra=failed("host3", "condition", "out-of-service")), dead("host3")),
        (2, cluster(off=("host3",), extra=failed("host3", "probe-and-lease", "out-of-service")), dead("host3")),
        (0.5, cluster(), "MasterUnreachable/host3"), HEALTHY],
    "one master reports a power loss a scrape before the other": [
        HEALTHY, (0.25, cluster(extra=failed("host3")), ""), (0.75, cluster(off=("host3",), extra=failed("host3")), "MasterUnreachable/host3"),
        (3, cluster(off=("host3",), extra=failed("host3")), dead("host3"))],
    "an unhealthy master's scheduler stops too": [
        (5.25, cluster() | UNHEALTHY | NO_SCHEDULER, "MasterUnhealthy/host3"),
        (2, cluster() | UNHEALTHY | NO_SCHEDULER, "MasterUnhealthy/host3 ComponentUnhealthy/host3")],
    "a reboot under the lock": [HEALTHY, (4, REBOOT, ""), (6, cluster(extra=lock("host3")) | UNHEALTHY, ""), HEALTHY],
    "a maintenance lasts too long, with a failed scrape in between": [
        HEALTHY, (15, cluster(extra=lock("host3")), ""), (0.25, cluster(unscraped=MASTERS), ""), (14, REBOOT, ""),
        (2, REBOOT, "MaintenanceOverdue/host3"), HEALTHY],
    "the lock excuses no other master": [
        HEALTHY, (3, cluster(off=("host3",), extra=lock("host2") | failed("host3")), dead("host3"))],
    "the lock of another cluster excuses nothing": [
        HEALTHY, (3, cluster(off=("host3",), extra=failed("host3")) | cluster(job="triarch-edge", extra=lock("host3")), dead("host3"))],
    "a defragmentation excuses no power loss": [
        HEALTHY, (3, cluster(off=("host3",), extra=lock("host3", "defragment") | failed("host3")), dead("host3"))],
    "taking the lock resolves no alert": [
        (6, cluster() | UNHEALTHY, "MasterUnhealthy/host3"), (1, cluster(extra=lock("host3")) | UNHEALTHY, "MasterUnhealthy/host3")],
    "a disk fills up": survives_outage("EtcdDiskFilling/host2", 11, extra={'node_findings{node="host2",check="EtcdDiskSpace"}': 1}),
    "an unhealthy master reboots": [
        (6, cluster() | UNHEALTHY, "MasterUnhealthy/host3"), (2, REBOOT, "MasterUnhealthy/host3"), HEALTHY],
    "a master with wrong data vanishes, and restarts": [
        (1, cluster() | {WRONG_DATA % "otherEtcd": 1}, "WrongClusterData/host3"),
        (1, cluster(dropped=("host3",)), "WrongClusterData/host3"),
        (1, cluster() | {WRONG_DATA % "unverified": 1}, "WrongClusterData/host3"), (1, cluster() | {WRONG_DATA % "verified": 1}, "")],
    "one of two holders vanishes": [
        (2, cluster(extra={f'vip_state{{{VIP},state="active"}}': 1}), "VIPWithSeveralOwners"),
        (1, cluster(unscraped=MASTERS[1:]), "VIPWithSeveralOwners"), HEALTHY],
    "no tolerance": survives_outage("NoFailureTolerance", 31, extra={"failure_tolerance{}": 0}),
    "no holder": survives_outage("VIPWithoutOwner", 2, holder=None),
    "several holders": survives_outage("VIPWithSeveralOwners", 2, extra={f'vip_state{{{VIP},state="active"}}': 1}),
    "an unusable VIP": survives_outage("VIPUnusable", 1, extra={"vip_unusable{}": 1}),
    "a conflict": survives_outage("VIPConflict", 1, extra={f'vip_conflict_info{{{VIP},mac="02:00:00:00:00:04"}}': 1}),
    "a Service without a holder": survives_outage("ServiceAddressWithoutOwner", 2, extra={'service_address_info{address="a",service="b"}': 1}),
    "no leader, and a halted step": [
        (2, cluster(extra={'component_has_leader{component="kube-scheduler"}': 0, "maintenance_halted{}": 1}),
         "ComponentWithoutLeader MaintenanceHalted"),
        (1, cluster(), "ComponentWithoutLeader MaintenanceHalted"),
        (1, cluster(extra={'component_has_leader{component="kube-scheduler"}': 1, "maintenance_halted{}": 0}), "")],
}


def input_series(phases):
    for name in sorted({name for _, series, _ in phases for name in series}):
        values = []
        for minutes, series, _ in phases:
            value, steps = series.get(name), int(minutes * 60) // STEP_S
            values += [i * STEP_S for i in range(steps)] if value == "phase" else ["stale" if value is None else value] * steps
        yield {"series": name, "values": " ".join(map(str, values))}


def selector(alert):
    name, _, node = alert.partition("/")
    return f'ALERTS{{alertname="Triarch{name}",job="triarch",node="{node}",alertstate="firing"}}'


def checks(phases):
    """Yields queries that must have no result."""
    end, before = -STEP_S, set()
    for minutes, _, alerts in phases:
        seconds, now = int(minutes * 60), set(alerts.split())
        end += seconds
        window = f"[{seconds - 1}s]"

        def others(allowed, form):
            return " unless ".join(form % s for s in ['ALERTS{alertstate="firing"}'] + [selector(alert) for alert in sorted(allowed)])

        queries = [others(now, "%s"), others(now | before, f"count_over_time(%s{window})")]
        queries += [f"absent({selector(alert)})" for alert in sorted(now)]
        queries += [f"count_over_time({selector(alert)}{window}) < {seconds // STEP_S}" for alert in sorted(now & before)]
        yield from ({"expr": query, "eval_time": f"{end}s", "exp_samples": []} for query in queries)
        before = now


if __name__ == "__main__":
    json.dump({"rule_files": [sys.argv[1]], "evaluation_interval": f"{STEP_S}s",
               "tests": [{"name": name, "interval": f"{STEP_S}s", "input_series": list(input_series(phases)),
                          "promql_expr_test": list(checks(phases))} for name, phases in TIMELINES.items()]}, sys.stdout)
