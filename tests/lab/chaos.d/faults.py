"""The faults. Each is a context manager that injects the fault, yields its fields for the history, and removes it.

A fault that finds nothing to hit yields None. `fatal` says that the fault can end the command, and `isolates` that the nodes
cannot take part in a quorum. `lasts` is a function that returns when a fault has ended by itself.
"""
import collections
import contextlib
import errno
import os
import shutil
import signal
import subprocess
import time

from lab import NODES, Api, shell

Fault = collections.namedtuple("Fault", "inject weight seconds variants")
FAULTS = {}
REBOOT_S = 330  # the limits of triarch-node-shutdown.service and of systemd's final stop


def fault(name, weight, seconds, variants=(None,)):
    def register(function):
        FAULTS[name] = Fault(contextlib.contextmanager(function), weight, seconds, variants)
        return function
    return register


def power_off(machines):
    names = [machine.name for machine in machines]
    subprocess.run(["ip", "-batch", "-"], input="".join(f"link set vb-{name} down\n" for name in names), text=True, check=True)
    shell("machines_kill", *names)
    yield {"nodes": names, "fatal": True, "isolates": True}
    shell("machine_boot", *names)


@fault("power", 3, (1, 3, 20))
def power(lab, machine, variant):
    yield from power_off([machine])


@fault("blackout", 1, (1,))
def blackout(lab, machine, variant):
    yield from power_off(lab.nodes.values())


def await_shutdown(running):
    end = time.monotonic() + REBOOT_S
    while late := [machine.name for machine, pid in running.items() if machine.pid() == pid]:
        if time.monotonic() > end:
            raise RuntimeError(f"{' and '.join(late)} has not shut down after {REBOOT_S} s")
        time.sleep(0.2)


@fault("reboot", 3, (0,), ("one", "one", "one", "all"))
def reboot(lab, machine, variant):
    """Runs `systemctl reboot` without the maintenance lock, as unattended-upgrades or a UPS would."""
    running = {each: pid for each in (lab.nodes.values() if variant == "all" else [machine]) if (pid := each.pid())}
    for each in running:
        subprocess.run(each.command("systemctl", "reboot"), stdin=subprocess.DEVNULL, capture_output=True)
    fields = {"nodes": [each.name for each in running], "fatal": True, "isolates": True, "lasts": lambda: await_shutdown(running)}
    yield fields if running else None
    for each in running:
        shell("wait_until", 300, "machine_booted", each.name)


@fault("partition", 8, (2, 4, 6, 20), ("both", "inbound", "outbound", "one-peer"))
def partition(lab, machine, variant):
    """Drops frames between machines on the bridge. The clients still reach every machine."""
    peers = [name for name in NODES if name != machine.name][:1 if variant == "one-peer" else None]
    links = [(peer, machine.name) for peer in peers if variant != "outbound"] + [(machine.name, peer) for peer in peers if variant != "inbound"]
    table = f"bridge chaos-{machine.name}"
    rules = "".join(f'add rule {table} cut iifname "vb-{source}" oifname "vb-{to}" drop;' for source, to in links)
    subprocess.run(["nft", f"add table {table}; add chain {table} cut {{ type filter hook forward priority 0; }}; {rules}"], check=True)
    yield {"isolates": variant != "one-peer"}
    subprocess.run(["nft", f"delete table {table}"], check=True)


def send(machine, variant, number):
    """Signals the machine's agent or its other triarch processes; all of them if it has only one sort. Returns the fields for the history."""
    hit, processes = [], machine.processes("triarch")
    for process in [p for p in processes if variant == ("agent" if p.words[1:2] == ["agent"] else "others")] or processes:
        with contextlib.suppress(ProcessLookupError):
            os.kill(process.pid, number)
            hit.append(" ".join(process.words[1:3]).strip())
    return {"processes": hit, "agent": "agent" in hit, "fatal": number == signal.SIGKILL} if hit else None


@fault("kill", 6, (0,), ("agent", "others", "all"))
def kill(lab, machine, variant):
    yield send(machine, variant, signal.SIGKILL)


@fault("freeze", 6, (2, 4, 8), ("agent", "others", "all"))
def freeze(lab, machine, variant):
    yield send(machine, variant, signal.SIGSTOP)
    send(machine, "all", signal.SIGCONT)


@fault("full-disk", 4, (3, 6, 10))
def full_disk(lab, machine, variant):
    """Shrinks the machine's file system, and fills the rest."""
    usage, ballast = shutil.disk_usage(machine.disk), machine.disk / "ballast"
    subprocess.run(["mount", "-o", f"remount,size={usage.used + (128 << 20)}", machine.disk], check=True)
    try:
        with open(ballast, "wb", buffering=0) as file:
            while True:
                file.write(bytes(1 << 20))
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise
    yield {}
    subprocess.run(["mount", "-o", f"remount,size={usage.total}", machine.disk], check=True)
    ballast.unlink()


@fault("slow-disk", 4, (3, 15, 25), ("300ms", "700ms", "2s"))
def slow_disk(lab, machine, variant):
    """Delays each fsync of etcd. A restart of etcd ends the fault."""
    tracers = [subprocess.Popen(["strace", "-qq", "-f", "-o", "/dev/null", "-e", "trace=fdatasync,fsync",
                                 "-e", f"inject=fdatasync,fsync:delay_enter={variant}", "-p", str(process.pid)])
               for process in machine.processes("etcd")]
    yield {} if tracers else None
    for tracer in tracers:
        tracer.terminate()
        tracer.wait()


@fault("clock", 1, (8,), (-5, 5))
def clock(lab, machine, variant):
    """Makes chronyd find the clock wrong by some seconds. The machines share the kernel's clock, which stays right."""
    shell("bend", machine.name, variant)
    yield {}
    shell("bend", machine.name)


@fault("empty-disk", 0, (1,))
def empty_disk(lab, machine, variant):
    """Boots a master without its etcd data. No seed draws it, because a master repairs itself only once a day."""
    for fields in power_off([machine]):
        shutil.rmtree(machine.root / "var/lib/etcd/member")
        yield fields


def insist(api, expected, *request):
    """Repeats a request until it gets one of the expected statuses, because an API server may be restarting."""
    end = time.monotonic() + 180
    while (response := api.request(*request))[0] not in expected:
        if time.monotonic() > end:
            raise RuntimeError(f"{request[:2]}: {response}")
        time.sleep(0.2)


@fault("webhook", 0, (20,), ("applications", "everything"))
def webhook(lab, machine, variant):
    """Registers an admission webhook that fails closed and has no pods. Only "everything" includes kube-system. Leases and status updates
    pass, or Kubernetes itself would stop. Only webhook.schedule has it, because a weight would change the schedule of every seed."""
    path = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
    groups = ["", "apps", "certificates.k8s.io", "discovery.k8s.io", "rbac.authorization.k8s.io"]
    hook = {"name": "chaos.triarch.dev", "failurePolicy": "Fail", "sideEffects": "None", "admissionReviewVersions": ["v1"],
            "clientConfig": {"service": {"namespace": "default", "name": "absent"}},
            "rules": [{"apiGroups": groups, "apiVersions": ["*"], "operations": ["CREATE", "UPDATE", "DELETE"], "resources": ["*", "pods/eviction"]}]}
    if variant == "applications":
        hook["namespaceSelector"] = {"matchExpressions": [{"key": "kubernetes.io/metadata.name", "operator": "NotIn", "values": ["kube-system"]}]}
    probe = "POST", "/api/v1/namespaces/default/configmaps?dryRun=All", {"metadata": {"name": "chaos-probe"}}
    with contextlib.closing(Api(lab.vip, machine, 10)) as api:
        insist(api, (201, 409), "POST", path, {"metadata": {"name": "chaos"}, "webhooks": [hook]})
        insist(api, (500,), *probe)
        yield {}
        insist(api, (200, 404), "DELETE", path + "/chaos")
        insist(api, (201,), *probe)
