#!/usr/bin/env python3
"""Removes each file, directory, unit, API object and etcd key that triarch has created on a running cluster, and prints what came of it:

    put back          triarch has restored it
    named             `status` names it, and the command that it prints restores it
    does not matter   HARMLESS has the reason, and the cluster stays healthy without it

The list comes from the product's tables (tests/net/inventory.c). The run also fails if the cluster has something of triarch's that the list
lacks, or if a write that the API server acknowledged meanwhile is lost. net/removals and lab/removals call it.
"""
import argparse
import base64
import concurrent.futures
import dataclasses
import http.client
import json
import os
import pathlib
import random
import re
import shlex
import ssl
import subprocess
import sys
import tempfile
import threading
import time

# What matters to nobody, or only to another program that creates it again.
HARMLESS = {
    r"file /etc/kubernetes/super-admin\.conf": "a master with the CA key issues that credential when it needs it",
    r"file /etc/triarch/member\.id": "only a join reads it",
    r"file /etc/modules-load\.d/triarch\.conf": "without flannel, containerd loads the modules; with it, KernelModule names the file",
    r"file /etc/sysctl\.d/00-0-triarch-inotify\.conf": "it only raises limits, and Sysctl warns before one is reached",
    r"file /var/lib/kubelet/pki/kubelet\.(crt|key)": "the kubelet creates them at its next start",
    r"file /var/lib/triarch-agent": "events and spare copies; systemd and the agent create them at the next start",
    r"file /var/lib/triarch/(host|join|tokens|upkeep|generated-keys|\.triarch-reserve)":
        "records of finished work; without them, `reset` keeps more of the host's files",
    r"key /triarch/enroll/tokens/.*": "that revokes the token, and `token create` makes another",
    r"key /triarch/enroll/positions": "it only keeps two concurrent joins from getting the same priority",
    r"key /triarch/(upkeep/(node|leaves)/.*|declared/outline)": "only for display; written again by the next maintenance",
    r"key /triarch/upkeep/(turn|absence)": "without the key, the lock is free and no node is out, as they are between two steps",
    r"key /triarch/declared/state": "the masters' files become generation 1, as in a new cluster; `config undo` is lost",
    r"key /triarch/declared/workers": "it has the options of the last rollout, and the next one sets its own",
    r"file /var/lib/triarch/images\.lock": "the next command creates it",
    r"worker /etc/(triarch|kubernetes/manifests)": "it is empty on a worker",
}
# These are only waited for, so they overlap with the rest.
PUT_BACK = (r"object (?!Secret|ConfigMap \S+ triarch-(?:images|node-addresses))\S+ \S+ triarch[-:].*|key /triarch/(vip/.*|workers/state|declared/images)"
            r"|file /run/triarch-watch/.*|file /etc/triarch/(members\.json|services\.json|vip\.box\.key|cluster\.uid|master\.id)")
# These stop a master's etcd or agent, or concern all masters, so nothing else is removed meanwhile.
ALONE = [
    "object ClusterRoleBinding - kubeadm:cluster-admins", "file /etc/kubernetes/manifests/etcd.yaml",
    "file /etc/kubernetes/manifests/kube-apiserver.yaml", "running triarch-agent.service", "file /run/triarch/agent.sock",
    "file /run/triarch-watch",
    "file /etc/triarch/config.yaml", "file /etc/triarch", "file /etc/kubernetes/pki/etcd", "file /etc/kubernetes/pki",
    "file /etc/kubernetes/manifests", "file /etc/kubernetes", "file /var/lib/etcd/member", "file /var/lib/etcd", "file /var/lib/triarch",
    "file /var/lib/kubelet",
]
HOST_FILES = ["/etc/sysctl.d/99-triarch.conf", "/etc/sysctl.d/00-0-triarch-inotify.conf", "/etc/modules-load.d/triarch.conf"]
# The contents of these belong to another program, or go with their directory.
COVERED = r"/var/lib/(etcd/member|triarch-agent|triarch/[^/]+)/.*|/var/lib/kubelet/(?!config\.yaml|kubeadm-flags|instance-config).*"
SYSTEM_DIRS = r"/|/(etc|run|var|var/lib)|/etc/(systemd(/system)?|sysctl\.d|modules-load\.d)|.*\.wants|/run/triarch"
GROUPS = {"Policy": "admissionregistration.k8s.io", "PolicyBinding": "admissionregistration.k8s.io",
          "Role": "rbac.authorization.k8s.io", "Binding": "rbac.authorization.k8s.io", "Deployment": "apps", "DaemonSet": "apps",
          "Lease": "coordination.k8s.io", "FlowSchema": "flowcontrol.apiserver.k8s.io", "EndpointSlice": "discovery.k8s.io"}
ETCDCTL = ("ETCDCTL_API=3 etcdctl --endpoints https://127.0.0.1:2379 --cacert /etc/kubernetes/pki/etcd/ca.crt "
           "--cert /etc/kubernetes/pki/etcd/peer.crt --key /etc/kubernetes/pki/etcd/peer.key")
UNIT_DIR = "/usr/lib/systemd/system"


class Failure(Exception):
    pass


def wait_for(seconds, condition, what):
    end = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > end:
            raise Failure(what() if callable(what) else what)
        time.sleep(0.7)
    return result


@dataclasses.dataclass
class Master:
    name: str
    address: str
    prefix: list

    def run(self, command, answer=""):
        done = subprocess.run([*self.prefix, "sh", "-c", command], input=answer, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        return done.returncode == 0, done.stdout

    def must(self, command, answer=""):
        ok, output = self.run(command, answer)
        if not ok:
            raise Failure(f"on {self.name}, `{command}` failed: {output[-900:]}")
        return output

    def status(self):
        return self.run("triarch status")[1]


class Api:
    def __init__(self, master):
        parts = dict(re.findall(r"([a-z-]+)-data: (\S+)", master.must("cat /etc/kubernetes/super-admin.conf")))
        self.address = master.address
        self.context = ssl.create_default_context(cadata=base64.b64decode(parts["certificate-authority"]).decode())
        with tempfile.NamedTemporaryFile() as pair:
            pair.write(base64.b64decode(parts["client-certificate"]) + base64.b64decode(parts["client-key"]))
            pair.flush()
            self.context.load_cert_chain(pair.name)

    def call(self, method, path, body=None):
        connection = http.client.HTTPSConnection(self.address, 6443, context=self.context, timeout=20)
        try:
            connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status, json.load(response)
        except (OSError, http.client.HTTPException):
            return 0, {}
        finally:
            connection.close()

    def objects_of_triarch(self):
        for base in ["/api/v1"] + ["/apis/" + g["preferredVersion"]["groupVersion"] for g in self.call("GET", "/apis")[1]["groups"]]:
            for resource in self.call("GET", base)[1]["resources"]:
                if "list" not in resource["verbs"] or resource["kind"] in ("Node", "Event", "Pod", "ComponentStatus"):
                    continue
                for item in self.call("GET", f"{base}/{resource['name']}")[1]["items"]:
                    meta = item["metadata"]
                    # A kubelet's certificate request is not triarch's, although triarch approves it.
                    if any(field["manager"] == "triarch" and field.get("subresource") != "approval" for field in meta.get("managedFields", [])):
                        yield f"object {resource['kind']} {meta.get('namespace', '-')} {meta['name']}"


class Ledger(threading.Thread):
    """Writes ConfigMaps, and remembers those that were acknowledged."""
    PATH = "/api/v1/namespaces/default/configmaps"

    def __init__(self, api):
        super().__init__(daemon=True)
        self.api, self.written, self.done = api, set(), threading.Event()

    def run(self):
        while not self.done.wait(0.5):
            name = f"ledger-{time.monotonic_ns()}"
            if self.api.call("POST", self.PATH, {"metadata": {"name": name}})[0] == 201:
                self.written.add(name)

    def lost(self):
        self.done.set()
        self.join()
        return self.written - {item["metadata"]["name"] for item in self.api.call("GET", self.PATH)[1]["items"]}


# ---- the things


@dataclasses.dataclass
class Thing:
    """`mention` is a pattern for its name in the output of `status`."""
    title: str
    master: Master
    api: Api

    def __post_init__(self):
        self.name = self.title.split()[-1]
        self.mention = re.escape(self.name)
        self.reason = next((why for pattern, why in HARMLESS.items() if re.fullmatch(pattern, self.title)), None)


class File(Thing):
    def __post_init__(self):
        super().__post_init__()
        self.path = self.name
        self.copy = "/var/tmp/removed" + self.name.replace("/", "-")
        if ".wants/" in self.name:
            self.mention = re.escape(os.path.basename(self.name))
        elif self.name.startswith("/var/lib/etcd"):
            self.mention = "etcd data"
        elif self.name == "/run/triarch-watch":
            self.mention = "triarch-watch"
        elif self.name == "/run/triarch/agent.sock":
            self.mention = "lost its socket"

    def exists(self):
        if self.name.startswith("/var/lib/etcd"):  # an etcd that restarts creates the empty directories
            return self.master.run("ls /var/lib/etcd/member/wal/*.wal")[0]
        return self.master.run(f"test -e {self.path}")[0]

    def remove(self):
        if self.path == "/var/lib/kubelet":  # it has the mounts of running pods
            self.master.must(f"mv {self.path} {self.path}.removed")
        else:
            self.master.must(f"rm -rf {self.copy} && cp -a {self.path} {self.copy}; rm -rf {self.path}")

    def undo(self):
        self.master.run("systemctl restart triarch-agent" if self.name.endswith("/agent.sock") else f"cp -aT {self.copy} {self.path}")


class WorkerFile(File):
    def __post_init__(self):
        super().__post_init__()
        self.reason = self.reason or File("file " + self.name, None, None).reason


class UnitFile(File):
    def __post_init__(self):
        super().__post_init__()
        self.path = f"{UNIT_DIR}/{self.name}"


class RunningUnit(Thing):
    def __post_init__(self):
        super().__post_init__()
        self.mention = re.escape(self.name.removesuffix(".service"))

    def exists(self):
        return self.master.run(f"systemctl is-active {self.name}")[0]

    def remove(self):
        self.master.must(f"systemctl stop {self.name}")

    def undo(self):
        self.master.run(f"systemctl start {self.name}")


class Key(Thing):
    def exists(self):
        return self.name in self.master.run(f"{ETCDCTL} get --keys-only {self.name}")[1].split()

    def remove(self):
        self.master.must(f"{ETCDCTL} del {self.name}")

    def undo(self):
        pass


class Object(Thing):
    def __post_init__(self):
        super().__post_init__()
        _, kind, namespace, name = self.title.split()
        group = next((group for ending, group in GROUPS.items() if kind.endswith(ending)), None)
        self.kind = kind
        self.collection = "/".join([f"/apis/{group}/v1" if group else "/api/v1", *(["namespaces", namespace] if namespace != "-" else []),
                                    re.sub("y$", "ie", kind.lower().removesuffix("s")) + "s"])
        self.path = f"{self.collection}/{name}"
        self.mention = re.escape(f"{kind} {name}" if namespace == "-" else f"{kind} {namespace}/{name}") + r"(?![\w:-])"
        if name == "triarch-node-addresses":  # only the operator can vouch for a worker's address
            self.mention = "is not approved"
        self.saved = None

    def exists(self):
        return self.api.call("GET", self.path)[0] == 200

    def remove(self):
        self.saved = self.api.call("GET", self.path)[1]
        if self.api.call("DELETE", self.path)[0] not in (200, 202):
            raise Failure("cannot be deleted")
        if self.kind == "Namespace":
            wait_for(120, lambda: not self.exists(), "is still terminating")

    def undo(self):
        if self.saved:
            meta = {key: value for key, value in self.saved["metadata"].items() if key in ("name", "namespace", "labels")}
            self.api.call("POST", self.collection, {**self.saved, "metadata": meta})


KINDS = {"file": File, "unit": UnitFile, "running": RunningUnit, "key": Key, "object": Object}


# ---- what status says


def complaints(text):
    """Yields each line that reports a problem, with the command that it advises or None."""
    lines = text.splitlines() + [""]
    for line, following in zip(lines, lines[1:]):
        if line.startswith("warning  ") and (remedy := re.fullmatch(r" +Run on [^:]*: (.*)", following)):
            yield line, remedy[1]
    for line in lines:
        if re.search(r"missing|has lost|not running|does not report|cannot reach the agent|is stopped|is disabled|is not approved|Forbidden", line):
            quoted = re.search(r"`((?:triarch (?!status|logs)|systemctl (?!status)|mkdir )[^`]*)`", line)
            yield line, quoted and quoted[1]


class Run:
    def __init__(self, options):
        self.options, self.masters = options, options.master
        self.api = Api(self.masters[0])
        self.rows, self.failures = {}, []

    def fail(self, title, text):
        self.failures.append(title)
        print(f"FAILED  {title}: {text}", flush=True)

    def record(self, thing, outcome, began, detail=""):
        self.rows[thing.title] = outcome
        print(f"{outcome:15} {time.monotonic() - began:4.0f} s  {thing.title:78} {detail}", flush=True)

    def apply(self, master, remedy):
        """Runs a command as printed, on a terminal that confirms each question. No machine here has sshd, so a function stands in for scp."""
        remedy = dict(self.options.complete).get(remedy, remedy)
        if source := re.search(r"scp -p root@(\S+):(\S+)", remedy):
            other = next(m for m in self.masters if m.address == source[1] and m is not master)
            master.must("umask 077 && cat >/var/tmp/copied", other.must(f"cat {source[2]}"))
            remedy = 'scp() { mv /var/tmp/copied "$3"; }; ' + remedy
        master.must(f"SHELL=/bin/sh timeout 200 script -qec {shlex.quote(remedy)} /dev/null", "y\n")

    def await_mention(self, thing, master):
        text = ""

        def look():
            nonlocal text
            text = master.status()
            return [entry for entry in complaints(text) if re.search(thing.mention, entry[0])] or (thing.exists() and "back")
        return wait_for(self.options.limit, look, lambda: f"neither put back nor named by {master.name}:\n{text}")

    def await_remedy(self, thing):
        found = self.await_mention(thing, thing.master)
        if found == "back":
            return None
        # The checks that need the API can be a moment later than the others.
        return wait_for(15, lambda: next((remedy for line, remedy in complaints(thing.master.status())
                                          if remedy and re.search(thing.mention, line)), None), f"named without a command: {found[0][0]}")

    def settle(self, master, alone):
        """Follows the advice for whatever else went with a directory, and waits until all masters are healthy."""
        text, remedies = "", []

        def is_healthy():
            nonlocal text
            text = master.status()
            remedy = next((remedy for line, remedy in complaints(text) if remedy and re.match(rf"warning  {master.name} \[", line)), None)
            if remedy and remedy not in remedies:
                remedies.append(remedy)
                self.apply(master, remedy)
                return False
            return text.startswith("Control plane is healthy") and not re.search(rf"^warning  {master.name} \[", text, re.M)
        if alone:
            wait_for(150, is_healthy, lambda: f"the cluster is not healthy again:\n{text}")
        return remedies

    def remove_named(self, thing, alone):
        began = time.monotonic()
        thing.remove()
        remedy = self.await_remedy(thing)
        if not remedy:
            self.settle(thing.master, alone)
            return self.record(thing, "put back", began)
        named_s = time.monotonic() - began
        if re.match("object (Deployment|DaemonSet|.*cluster-admins)", thing.title) and thing.master.run("triarch status --check")[0]:
            raise Failure("the cluster counts as healthy without it")
        if thing.name.endswith("/etcd.yaml"):
            other = self.masters[0]
            wait_for(120, lambda: re.search(f"etcd member of {thing.master.name} .*because {thing.name} is missing", other.status()),
                     lambda: f"{other.name} does not name the cause:\n{other.status()}")
        self.apply(thing.master, remedy)
        further = self.settle(thing.master, alone)
        wait_for(60, thing.exists, f"`{remedy}` does not restore it")
        wait_for(60, lambda: not any(re.search(thing.mention, line) for line, _ in complaints(thing.master.status())),
                 f"still named after `{remedy}`")
        self.record(thing, "named", time.monotonic() - named_s, "; ".join([remedy, *further]))

    def remove_harmless(self, thing):
        began = time.monotonic()
        thing.remove()
        text = thing.master.status()
        thing.undo()
        if not re.search(rf"^{thing.master.name} (.* healthy |is a worker. It is Ready, and synced)", text, re.M):
            raise Failure(f"it does matter:\n{text}")
        self.record(thing, "does not matter", began, thing.reason)

    def remove_on_worker(self, thing):
        """A worker has no snapshot and no CA key. So for most files, the advice is to restore them, or to join again."""
        began = time.monotonic()
        thing.remove()
        found = self.await_mention(thing, thing.master)
        if found == "back":
            thing.master.run(f"cp -anT {thing.copy} {thing.path}")  # later checks use the records that went with a directory
            return self.record(thing, "put back", began)
        line, remedy = found[0]
        if remedy:
            self.apply(thing.master, remedy)
            wait_for(60, thing.exists, f"`{remedy}` does not restore it")
        elif "Restore " in line:
            thing.undo()
        else:
            raise Failure(f"has no advice: {line}")
        self.record(thing, "named", began, remedy or "(restore it)")

    def remove_unit_file(self, thing):
        """The remedy is the same for all, and runs once."""
        began = time.monotonic()
        thing.remove()
        found = self.await_mention(thing, thing.master)
        thing.undo()
        if "Install the package" not in found[0][0]:
            raise Failure(f"has no advice: {found}")
        self.record(thing, "named", began, "(install the package again)")

    def reinstall(self, things):
        for thing in things:
            thing.remove()
        things[0].master.must(self.options.reinstall)
        self.settle(things[0].master, True)
        if lost := [thing.name for thing in things if not thing.exists()]:
            raise Failure(f"the package does not restore {lost}")

    def attempt(self, thing, alone=False):
        try:
            if thing.reason:
                self.remove_harmless(thing)
            elif isinstance(thing, WorkerFile):
                self.remove_on_worker(thing)
            elif isinstance(thing, UnitFile):
                self.remove_unit_file(thing)
            else:
                self.remove_named(thing, alone)
        except Failure as failure:
            self.fail(thing.title, failure)
            thing.undo()

    def in_turn(self, things):
        for thing in things:
            self.attempt(thing)

    def in_waves(self, waves):
        for wave in waves:
            began = time.monotonic()
            for thing in wave:
                thing.remove()
            for thing in wave:
                try:
                    wait_for(began + 120 - time.monotonic(), thing.exists, "is not put back")
                    self.record(thing, "put back", began)
                except Failure as failure:
                    self.fail(thing.title, failure)
                    thing.undo()

    # ---- the list

    def list_titles(self):
        """Returns the titles in the product's tables, and fails for each thing in the cluster that they lack."""
        titles = pathlib.Path(self.options.inventory).read_text().splitlines()
        titles += ["running " + title.split()[1] for title in titles if title.startswith("unit ") and "@" not in title]
        sources = "".join(path.read_text() for path in (pathlib.Path(__file__).resolve().parent.parent / "agent").rglob("*.[ch]"))
        places = {'"/triarch/': "", 'RECORD_PREFIX "': "declared/", 'VIP_ETCD_PREFIX "': "vip/"}
        prefixes = {f"/triarch/{below}{rest}" for start, below in places.items() for rest in re.findall(re.escape(start) + '([a-z][a-z/]*)"', sources)}
        prefixes -= {"/triarch/" + below for below in places.values()}
        found = {"key " + key for key in self.masters[0].must(f"{ETCDCTL} get --prefix --keys-only /triarch/").split()}
        titles += sorted(title for title in found if title[4:].startswith(tuple(prefixes)))
        found.update(self.api.objects_of_triarch())
        if self.options.new_files:
            paths = [path for path in pathlib.Path(self.options.new_files).read_text().split() if not re.fullmatch(COVERED, path)]
            found.update("file " + path for path in paths)
            titles += ["file " + path for path in HOST_FILES + paths if path in HOST_FILES or ".wants/" in path or File("file " + path, None, None).reason]
            found.update("unit " + name for name in self.masters[0].must(f"cd {UNIT_DIR} && ls -d triarch-*").split())
        parents = {str(parent) for title in titles if title.startswith("file ") for parent in pathlib.Path(title[5:]).parents}
        titles += sorted("file " + path for path in parents if not re.fullmatch(SYSTEM_DIRS, path))
        for title in sorted(found - set(titles)):
            if not re.fullmatch("file (" + SYSTEM_DIRS + ")", title):
                self.fail(title, "exists, but is in no table")
        return list(dict.fromkeys(titles))

    def worker_things(self, titles):
        """Returns what the worker's join has created. /var/lib/kubelet has the mounts of its pods, so only its files go."""
        if not (worker := self.options.worker):
            return []
        paths = {path for path in pathlib.Path(self.options.worker_files).read_text().split() if not re.fullmatch(COVERED, path)}
        paths.update(title[5:] for title in titles if title.startswith("file "))
        things = [WorkerFile("worker " + path, worker, self.api) for path in sorted(paths, reverse=True)
                  if not re.fullmatch(SYSTEM_DIRS + "|/var/lib/kubelet", path)]
        return [thing for thing in things if re.fullmatch(self.options.only, thing.title) and thing.exists()]

    def place(self, title):
        """Spreads the work over the masters. Returns the thing on the first one that has it, or None."""
        kind = title.split()[0]
        first, second, third = (self.masters * 3)[:3]
        if title in ALONE or re.match(r"file /etc/(triarch|kubernetes/(?!manifests|pki/(sa|[a-z/-]*ca)\.))", title):
            order = [second, first]
        elif kind in ("object", "key"):
            order = [first]
        elif kind == "unit":
            order = [second]
        else:
            order = [third, first]
        return next((thing for master in order if (thing := KINDS[kind](title, master, self.api)).exists()), None)

    def main(self):
        listed = self.list_titles()
        titles = [title for title in listed if re.fullmatch(self.options.only, title)]
        things = [thing for title in titles if (thing := self.place(title))]
        absent = sorted(set(titles) - {thing.title for thing in things if thing} - {t for t in titles if t.startswith("running ")})
        if self.options.sample:
            seed = int(os.environ.get("TEST_SEED", 1))
            things = random.Random(seed).sample(things, self.options.sample)
            print(f"a sample with the seed {seed}")
        ledger = Ledger(self.api)
        ledger.start()
        waited = [thing for thing in things if re.fullmatch(PUT_BACK, thing.title)]
        alone = [thing for title in ALONE for thing in things if thing.title == title]
        rest = [thing for thing in things if thing not in waited + alone]
        # A deleted account makes its service apply all objects at once, which would hide that another one is not put back.
        late = [thing for thing in waited if re.match("object (ServiceAccount|ClusterRole)|key /triarch/vip/(members|keys)", thing.title)]
        last = [thing for thing in waited if thing.title.startswith("object ValidatingAdmissionPolicy ")]
        own_files = [[thing] for thing in waited if isinstance(thing, File)]
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            jobs = [pool.submit(self.in_turn, [thing for thing in rest if thing.master is master]) for master in self.masters]
            jobs.append(pool.submit(self.in_waves, [[thing for thing in waited if thing not in late + last and not isinstance(thing, File)], late, last]))
            jobs.append(pool.submit(self.in_turn, self.worker_things(listed)))
            jobs.append(pool.submit(self.in_waves, own_files))
            for job in jobs:
                job.result()
        if unit_files := [thing for thing in things if isinstance(thing, UnitFile)]:
            try:
                self.reinstall(unit_files)
            except Failure as failure:
                self.fail("the package", failure)
        for thing in alone:
            self.attempt(thing, alone=True)
        if lost := ledger.lost():
            self.fail("writes", f"{len(lost)} are lost")
        outcomes = list(self.rows.values())
        print("not in this cluster:", ", ".join(title.split(" ", 1)[1] for title in absent) or "nothing")
        print(", ".join(f"{outcomes.count(word)} {word}" for word in ("put back", "named", "does not matter")) +
              f"; {len(self.failures)} failed. {len(ledger.written) - len(lost)} of {len(ledger.written)} acknowledged writes are there")
        return 1 if self.failures or not outcomes or not ledger.written else 0


def parse_master(text):
    name, address, *prefix = shlex.split(text)
    return Master(name, address, prefix)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("inventory", help="the output of tests/net/inventory.c")
    parser.add_argument("--master", action="append", type=parse_master, required=True, help="NAME ADDRESS [WORDS THAT RUN A COMMAND THERE]")
    parser.add_argument("--new-files", help="a list of the paths that init and join have created")
    parser.add_argument("--worker", type=parse_master, help="the same as --master, for a worker")
    parser.add_argument("--worker-files", help="the same as --new-files, for that worker")
    parser.add_argument("--complete", nargs=2, action="append", default=[], help="a remedy that needs the operator's files, and its full form")
    parser.add_argument("--reinstall", help="the command that installs the package again")
    parser.add_argument("--only", default=".*", help="a pattern for the titles")
    parser.add_argument("--sample", type=int, help="remove only so many things, chosen by TEST_SEED")
    parser.add_argument("--limit", type=int, default=120, help="the seconds within which a thing must be named")
    sys.exit(Run(parser.parse_args()).main())
