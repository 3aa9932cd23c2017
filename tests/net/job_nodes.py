"""Stand-ins for the scheduler, the kubelets, the container runtimes and the programs of test_jobs.sh.

usage: job_nodes.py ADMIN_PEM PORT

It prints what happens to each program. A connection to PORT carries one line: a public method of Nodes with its arguments.
A pod's labels say where its first run is (`node`), and how that reacts to SIGTERM (`program`). Later runs just complete.
"""
import base64
import concurrent.futures
import http.client
import json
import os
import socketserver
import ssl
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../lab"))
from cri import data, entry, number, text_of  # noqa: E402

PODS, JOBS = "/api/v1/namespaces/default/pods", "/apis/batch/v1/namespaces/default/jobs"
EXIT_STATUS = {"exits-0": 0, "exits-143": 143, "finishes": 0}  # only the last one has done its work
KILLED, LOST = 137, 255
tls = ssl.create_default_context(cafile="/etc/kubernetes/pki/ca.crt")
tls.load_cert_chain(sys.argv[1])


def connect():
    return http.client.HTTPSConnection("10.9.0.1", 6443, context=tls)


class Run:
    """One start of a pod's only container."""

    def __init__(self, pod, program):
        self.meta, self.spec, self.program = pod["metadata"], pod["spec"], program
        self.name, self.node = self.meta["name"], self.spec["nodeName"]
        self.job = self.meta["labels"].get("job-name", self.name)
        self.started, self.signaled, self.ended, self.status = time.time(), None, None, None
        self.log("starts")

    def log(self, text):
        print(f"{time.strftime('%T')} {self.job} {text} as {self.name} on {self.node}", flush=True)

    def signal(self):
        if not self.signaled and not self.ended:
            self.signaled = time.time()
            self.log("gets SIGTERM")

    def end(self, status):
        if not self.ended:
            self.status, self.ended = status, time.time()
            self.log(f"exits with {status}")


class Nodes:
    def __init__(self):
        self.objects = {PODS: {}, JOBS: {}, "/api/v1/nodes": {}}
        self.runs, self.current, self.bound, self.off, self.written = [], {}, {}, set(), {}
        self.writers, self.thread = concurrent.futures.ThreadPoolExecutor(16), threading.local()

    # ---- the API

    def watch(self, path):
        known = self.objects[path]
        while True:
            try:
                api = connect()
                api.request("GET", path + "?watch=1")
                for line in api.getresponse():
                    event = json.loads(line)
                    name = event["object"]["metadata"].get("name")
                    if event["type"] == "DELETED":
                        known.pop(name, None)
                    elif name:
                        known[name] = event["object"]
            except (OSError, ValueError, http.client.HTTPException):
                time.sleep(0.5)

    def send(self, name, method, suffix, body):
        kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
        try:
            api = self.thread.api = getattr(self.thread, "api", None) or connect()
            api.request(method, f"{PODS}/{name}{suffix}", json.dumps(body).encode(), {"Content-Type": "application/" + kind})
            response = api.getresponse()
            response.read()
            if response.status >= 300:
                self.written.pop(name, None)
        except (OSError, http.client.HTTPException):
            self.thread.api = None
            self.written.pop(name, None)

    def write(self, pod, method, suffix, body):
        """Sends one successful request for each version of the pod."""
        name, version = pod["metadata"]["name"], pod["metadata"]["resourceVersion"]
        if self.written.get(name) != version:
            self.written[name] = version
            self.writers.submit(self.send, name, method, suffix, body)

    # ---- the scheduler, the programs and the kubelets

    def runs_of(self, job):
        return [run for run in self.runs if run.job == job]

    def is_tainted(self, node):
        return bool(self.objects["/api/v1/nodes"][node]["spec"].get("taints"))

    def schedule(self, pod):
        labels, name = pod["metadata"]["labels"], pod["metadata"]["name"]
        pods = self.bound.setdefault(labels["job-name"], [])
        if name not in pods:
            pods.append(name)
        node = labels["node"] if pods.index(name) < int(labels["parallelism"]) else "spare"
        if not self.is_tainted(node):
            self.write(pod, "POST", "/binding", {"metadata": {"name": name}, "target": {"name": node}})

    def advance(self, run):
        """Ends a program upon the controller's reaction rather than at a fixed time, so that a busy machine changes no outcome."""
        if run.program == "completes" and all(other.ended for other in self.runs_of(run.job) if other.signaled):
            run.end(0)
        if not run.signaled:
            return
        seconds, status = time.time() - run.signaled, self.objects[JOBS].get(run.job, {}).get("status", {})
        if self.is_over(run, seconds, status) or seconds > 60:
            run.end(EXIT_STATUS[run.program])

    def is_over(self, run, seconds, job_status):
        per_index = "batch.kubernetes.io/job-index-failure-count" in run.meta.get("annotations", {})
        if run.program != "finishes":  # it exits within the back-off of 10 s
            replaced = len(self.bound.get(run.job, [])) > int(run.meta["labels"].get("parallelism", 1))
            return per_index or replaced or not job_status.get("active")
        if job_status.get("conditions"):
            return True
        if job_status.get("failed"):  # it outlasts the back-off
            return self.is_tainted("spare") or self.runs_of(run.job)[-1] is not run
        return not per_index and seconds > 15 and not job_status.get("active")

    def start(self, pod):
        labels = pod["metadata"]["labels"]
        # In a work queue, the first pod finds no item.
        interrupted = len(self.runs_of(labels.get("job-name"))) + 1 == int(labels.get("parallelism", 1))
        run = self.current[pod["metadata"]["name"]] = Run(pod, labels["program"] if interrupted else "completes")
        self.runs.append(run)

    def report(self, pod, phase, state):
        container = {"name": "c", "image": "c", "imageID": "c", "ready": False, "restartCount": 0, "state": state}
        self.write(pod, "PATCH", "/status", {"status": {"phase": phase, "containerStatuses": [container]}})

    def sync(self, pod):
        run, phase = self.current.get(pod["metadata"]["name"]), pod["status"]["phase"]
        deleted = "deletionTimestamp" in pod["metadata"]
        if deleted and (not run or phase in ("Succeeded", "Failed")):
            self.write(pod, "DELETE", "", {"gracePeriodSeconds": 0})
        elif phase in ("Succeeded", "Failed"):
            return
        elif not run or (run.status and not deleted and pod["spec"]["restartPolicy"] == "OnFailure"):
            self.start(pod)
        elif run.ended:
            self.report(pod, "Failed" if run.status else "Succeeded", {"terminated": {"exitCode": run.status}})
        elif deleted:
            run.signal()
        elif phase == "Pending":
            self.report(pod, "Running", {"running": {}})

    def step(self):
        for run in self.runs:
            if not run.ended:
                self.advance(run)
        for pod in list(self.objects[PODS].values()):
            node = pod["spec"].get("nodeName")
            if not node:
                self.schedule(pod)
            elif node not in self.off:
                self.sync(pod)

    # ---- the runtime

    def listed(self, run):
        ports = json.dumps(run.spec["containers"][0].get("ports", []))
        labels = {"container.name": "c", "pod.name": run.name, "pod.uid": run.meta["uid"], "pod.namespace": "default"}
        return data(1, data(1, run.name) + data(2, run.name) + number(6, 1) + entry(9, "io.kubernetes.container.ports", ports) +
                    b"".join(entry(8, "io.kubernetes." + key, value) for key, value in labels.items()) +
                    entry(9, "io.kubernetes.pod.terminationGracePeriod", str(run.spec["terminationGracePeriodSeconds"])))

    def answer(self, node, method, request):
        if method == "ListContainers":
            return b"".join(self.listed(run) for run in list(self.runs) if run.node == node and not run.ended)
        run = self.current[text_of(request, 1)]
        if method == "PodSandboxStatus":
            return data(1, b"".join(entry(7, key, value) for key, value in run.meta["labels"].items()))
        if method == "ContainerStatus":
            mounts = [data(14, data(2, "/var/lib/kubelet/pods/1/volumes/kubernetes.io~nfs/v")) for _ in run.spec.get("volumes", [])]
            return data(1, b"".join(mounts) + (number(6, int(run.ended * 1e9)) + number(7, run.status) if run.ended else b""))
        if method != "StopContainer":
            run.log("gets " + method)
        elif request[2 + len(run.name):] in (b"", number(2, 0)):
            run.end(KILLED)
        else:
            run.signal()
            while not run.ended:
                time.sleep(0.1)
        return b""

    # ---- the commands

    def cri(self, node, method, request=""):
        return base64.b64encode(self.answer(node, os.path.basename(method), base64.b64decode(request))).decode()

    def working(self, node):
        """Counts the pods that are ready to be interrupted, once the idle pods of work queues have been counted."""
        pods = [pod for pod in list(self.objects[PODS].values()) if pod["spec"].get("nodeName") == node]
        if any(pod["status"]["phase"] == "Succeeded" and pod["metadata"].get("finalizers") for pod in pods):
            return 0
        return sum(pod["status"]["phase"] == "Running" and self.current[pod["metadata"]["name"]].program != "completes" for pod in pods)

    def stop_kubelet(self, node):
        self.off.add(node)

    def boot(self, node):
        for run in self.runs:
            if run.node == node:
                run.end(LOST)
        self.off.discard(node)

    def outcome(self, job):
        status, runs = self.objects[JOBS][job].get("status", {}), self.runs_of(job)
        busy = [run for run in runs if run.program != "completes"]
        overlap = any(a.started < b.started < (a.ended or time.time()) and b.node != a.node for a in busy for b in runs)
        ended = [c["type"] for c in status.get("conditions", []) if c["type"] in ("Complete", "Failed")] or ["unfinished"]
        return f"{ended[0]} runs={len(runs)} failed={status.get('failed', 0)}" + " overlap" * overlap

    def outcomes(self):
        return "\n".join(f"{job} {self.outcome(job)}" for job in list(self.objects[JOBS]))


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        command, *arguments = self.rfile.readline().decode().split()
        result = getattr(nodes, command)(*arguments)
        self.wfile.write(f"{'' if result is None else result}\n".encode())


class Server(socketserver.ThreadingTCPServer):
    request_queue_size, daemon_threads = 128, True


nodes = Nodes()
for watched in nodes.objects:
    threading.Thread(target=nodes.watch, args=(watched,), daemon=True).start()
threading.Thread(target=Server(("127.0.0.1", int(sys.argv[2])), Handler).serve_forever, daemon=True).start()
while True:
    nodes.step()
    time.sleep(0.2)
