"""The observers of node loss: which machines have power, and which endpoints are ready."""
import collections
import contextlib
import datetime
import json
import time

from lab import Api, Unavailable

SLICES = "/apis/discovery.k8s.io/v1/endpointslices"
POWER_PERIOD_S = 0.2


def watch_power(lab, history, stop):
    """Operations also switch machines off, so the faults do not tell."""
    running = dict.fromkeys(lab.nodes, True)
    while not stop.wait(POWER_PERIOD_S):
        for name, machine in lab.nodes.items():
            if running[name] != bool(machine.pid()):
                running[name] = not running[name]
                history.add("power", node=name, on=running[name])


def service_of(slice_):
    return f"{slice_['metadata']['namespace']}/{slice_['metadata']['labels']['kubernetes.io/service-name']}"


def is_ready(endpoint):
    return endpoint["conditions"].get("ready", True)


def written_by_triarch(slice_):
    """Returns the time of the write, or None. The list of endpoints is atomic, so its last writer owns it."""
    for entry in slice_["metadata"].get("managedFields", ()):
        if entry["manager"].startswith("triarch") and "f:endpoints" in entry["fieldsV1"]:
            return datetime.datetime.strptime(entry["time"], "%Y-%m-%dT%H:%M:%S%z").timestamp()
    return None


class Endpoints:
    """Lists the slices every second. A watch yields the versions in between, because a controller soon overwrites triarch's."""

    def __init__(self, lab, history):
        self.history, self.api = history, Api(lab.vip, lab.masters[0], 3)
        self.names = {machine.address: name for name, machine in lab.nodes.items()}
        self.version, self.watched = None, {}

    def ready_nodes(self, slice_):
        return {endpoint.get("nodeName") or self.names.get(endpoint["addresses"][0], "other") for endpoint in slice_["endpoints"] or () if is_ready(endpoint)}

    def sample(self):
        began, slices, ready = self.history.now(), self.api.get(SLICES), collections.defaultdict(set)
        for slice_ in slices["items"]:
            ready[service_of(slice_)] |= self.ready_nodes(slice_)
        self.history.add("endpoints", began=began, ready={service: sorted(nodes) for service, nodes in ready.items()})
        if not self.version:
            self.version = slices["metadata"]["resourceVersion"]
            self.watched = {slice_["metadata"]["uid"]: self.ready_nodes(slice_) for slice_ in slices["items"]}

    def watch(self):
        for change in map(json.loads, self.api.call("GET", f"{SLICES}?watch=1&timeoutSeconds=1&resourceVersion={self.version}").splitlines()):
            if change["type"] == "ERROR":  # a restarted API server lacks the older versions
                self.version = None
                return
            slice_ = change["object"]
            uid, ready = slice_["metadata"]["uid"], self.ready_nodes(slice_)
            if written := written_by_triarch(slice_):
                for node in self.watched.get(uid, ready) - ready:
                    self.history.add("withdrawn", node=node, service=service_of(slice_), after=round(self.history.now() - (time.time() - written), 2))
            self.version, self.watched[uid] = slice_["metadata"]["resourceVersion"], ready

    def run(self, stop):
        while not stop.wait(0.2):
            with contextlib.suppress(Unavailable):
                self.sample()
                self.watch()
        self.api.close()


def marked_pods(api):
    """Yields each pod whose containers are ready, but whose Ready condition or endpoint is not."""
    withdrawn = {endpoint.get("targetRef", {}).get("uid") for slice_ in api.get(SLICES)["items"]
                 for endpoint in slice_["endpoints"] or () if not is_ready(endpoint)}
    for pod in api.get("/api/v1/pods")["items"]:
        metadata, holds = pod["metadata"], {condition["type"] for condition in pod["status"].get("conditions", ()) if condition["status"] == "True"}
        if "ContainersReady" in holds and "deletionTimestamp" not in metadata and ("Ready" not in holds or metadata["uid"] in withdrawn):
            yield "{namespace}/{name}".format(**metadata)
