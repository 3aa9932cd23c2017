"""The definition of a healthy cluster, and the command that `triarch status` advises for one that is not."""
import contextlib
import re

from lab import MASTERS, NODES, PODS, Unavailable

HALTED = "halted: "


def rollout_problems(status):
    rollout = status["configuration"] or {}
    workers = rollout.get("workerRollout") or {"phase": "done"}
    if rollout.get("stage") == "halted" or workers["phase"] == "halted":
        yield f"{HALTED}{rollout['refuted'] or workers.get('failure')}"
    if rollout.get("wanted"):
        progress = rollout["progress"] or {"node": rollout["master"], "step": "?", "waitingFor": rollout["why"]}
        yield "{node}: step {step} of the rollout: {waitingFor}".format(**progress)
    if workers["phase"] != "done":
        yield f"workers: {workers['text']}"


def lock_problems(status, timers):
    lock = status["turn"]
    if lock and lock["held"]:
        yield f"{HALTED}{lock['node']} keeps the maintenance lock"
    verifying = any(master["phase"] == "proving" for master in status["masters"])
    if lock and (timers or lock["step"] != "command" or not verifying):
        yield f"{lock['node']} holds the maintenance lock for {lock['step']}"


def agent_problems(name, status, timers):
    if "checks" not in status:
        yield f"the agent of {name} does not respond"
    for check in status["checks"]:
        if check["class"] != "healthy" and (timers or check["name"] != "clock"):
            yield f"{name}: {check['name']} is {check['class']}"
    if tuple(sorted(member["name"] for member in status["members"] if "class" in member)) != MASTERS:
        yield f"the agent of {name} does not reach exactly the three masters"
    if sorted((member["name"], member["role"]) for member in (status["etcdMembers"] or {}).get("members", [])) != [(master, "voter") for master in MASTERS]:
        yield f"{name} does not see three etcd voters"
    if status.get("shutdown"):
        yield "the shutdown is in the state {state}, and {restarted} nodes have restarted".format(**status["shutdown"])
    if timers and status["vip"]["standby"]:
        yield f"{name} is in standby"
    yield from (f"{addon['name']} is {addon['state']}" for addon in status["addons"] or () if timers and addon["state"] != "ready")


def problems(lab, timers):
    """Yields what is wrong; only the first item is meaningful. Without `timers`, it ignores what only needs time and blocks no command:
    the minute after a clock fault, the two minutes after maintenance, and restarting add-ons."""
    status = lab.masters[0].json("maintenance", "status")
    yield from sorted([*rollout_problems(status), *lock_problems(status, timers)], key=lambda problem: not problem.startswith(HALTED))
    for api in (*lab.apis.values(), lab.api):
        api.call("GET", "/readyz")
    for master in lab.masters:
        yield from agent_problems(master.name, master.json("status"), timers)
    for master in lab.masters:
        yield from (f"{pod} does not run on {master.name}" for pod in PODS if not master.manifest(pod) or timers and not master.processes(pod))
    nodes = {node["name"]: node for node in lab.masters[0].json("node", "list")["nodes"]}
    for name in NODES:
        node = nodes.get(name)
        if not node or not node["ready"] or node["cordoned"] or node["state"] != "synced" or not lab.nodes[name].processes("kubelet"):
            yield f"{name} is not Ready, schedulable and synced: {node}"


def first_problem(lab, timers):
    try:
        return next(problems(lab, timers), None)
    except Unavailable as error:
        return str(error)


def advice(lab):
    """Returns the first master whose status names a command that changes something, and the words of that command."""
    # Every machine is on, and the VIP must move without help. `join` is advice for another machine, and needs a token.
    ignored = {"status", "list", "logs", "diff", "check-expiration", "out-of-service", "move", "join"}
    for master in lab.masters:
        with contextlib.suppress(Unavailable):
            for command in re.findall("`triarch ([^`]+)`", master.ask("status")):
                if not ignored & set(command.split()):
                    return master, command.split()
    return None
