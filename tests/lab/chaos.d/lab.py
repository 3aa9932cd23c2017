"""The lab's machines and API servers. Frequent questions are answered from /proc, without starting a process."""
import collections
import contextlib
import http.client
import json
import os
import pathlib
import shlex
import subprocess

from podrunner_node import Credentials

MASTERS = ("host1", "host2", "host3")
WORKER = "host4"
NODES = MASTERS + (WORKER,)
PODS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
HERE = pathlib.Path(__file__).resolve().parent

Process = collections.namedtuple("Process", "pid words")


class Unavailable(Exception):
    """A machine or a server did not answer, or answered with an error."""


def shell(*words):
    """Runs a function of cluster.sh, and returns its output. Leading words may be assignments."""
    done = subprocess.run(["bash", "-c", f'source "$1"; {shlex.join(map(str, words))}', "chaos", HERE / "cluster.sh"],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode:
        raise RuntimeError(f"{words[0]} exited with {done.returncode}: {done.stdout[-3000:]}")
    return done.stdout


def read(path):
    """Returns the file's text, or "" if the file or its process is gone."""
    try:
        with open(path, errors="replace") as file:
            return file.read()
    except OSError:
        return ""


class Machine:
    def __init__(self, state, name, address):
        self.name, self.address = name, address
        self.dir, self.root, self.disk = state / name, state / name / "root", state / "disks" / name

    def file(self, path):
        return read(f"{self.root}{path}")

    def manifest(self, pod):
        return self.file(f"/etc/kubernetes/manifests/{pod}.yaml")

    def pid(self):
        """Returns the machine's PID 1, like machine_pid in lib.sh, or None."""
        supervisor = read(self.dir / "supervisor").strip()
        for child in read(f"/proc/{supervisor}/task/{supervisor}/children").split():
            if any(line.startswith("NSpid:") and line.endswith("\t1") for line in read(f"/proc/{child}/status").splitlines()):
                return child
        return None

    def processes(self, program):
        """Lists the processes of a program in the machine's own network namespace."""
        found, first = [], self.pid()
        for pid in filter(str.isdigit, os.listdir("/proc") if first else ()):
            with contextlib.suppress(OSError):
                if read(f"/proc/{pid}/comm").strip() == program[:15] and os.path.samefile(f"/proc/{pid}/ns/net", f"/proc/{first}/ns/net"):
                    found.append(Process(int(pid), read(f"/proc/{pid}/cmdline").split("\0")))
        return found

    def command(self, *words):
        """Returns the command line that runs the words in the machine, like `on` in lib.sh."""
        if not (pid := self.pid()):
            raise Unavailable(f"{self.name} is not running")
        # systemd briefly stops all processes at shutdown. A forking nsenter would then stop itself for good, and its unreaped child would
        # keep the machine from ending. timeout, without a limit, is a parent that only waits.
        return ["nsenter", "-t", pid, "-m", "-u", "-i", "-n", "-p", "-C", "--no-fork", "--", "/usr/bin/env", "-i", "HOME=/root", "LANG=C.UTF-8",
                "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", "timeout", "--foreground", "0", *words]

    def ask(self, *words):
        """Runs a triarch command that only reads, and returns its output."""
        done = subprocess.run(self.command("timeout", "-sKILL", "30", "triarch", *words), stdin=subprocess.DEVNULL, capture_output=True, text=True)
        if not done.stdout or done.returncode not in (0, 1, 2):
            raise Unavailable(f"{self.name}: triarch {' '.join(words)}: {done.stderr.strip()}")
        return done.stdout

    def json(self, *words):
        return json.loads(self.ask(*words, "-o", "json"))


class Api:
    """A persistent connection to an API server. A new connection uses the master's current admin.conf."""

    def __init__(self, address, master, timeout_s):
        self.address, self.master, self.timeout_s = address, master, timeout_s
        self.kubeconfig = self.context = self.connection = None

    def connect(self):
        kubeconfig = self.master.file("/etc/kubernetes/admin.conf")
        if kubeconfig and kubeconfig != self.kubeconfig:
            self.context, self.kubeconfig = Credentials(self.master.root / "etc/kubernetes/admin.conf").context, kubeconfig
        self.connection = http.client.HTTPSConnection(self.address, 6443, timeout=self.timeout_s, context=self.context)

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def request(self, method, path, body=None):
        """Returns the HTTP status and the body. The status is 0 if there was no response."""
        try:
            if not self.connection:
                self.connect()
            self.connection.request(method, path, body and json.dumps(body).encode(), {"Content-Type": "application/json"})
            response = self.connection.getresponse()
            status, text = response.status, response.read().decode(errors="replace")
        except (OSError, http.client.HTTPException) as error:
            status, text = 0, repr(error)
        if status in (0, 401):
            self.close()
        return status, text

    def call(self, method, path, body=None, accept=()):
        reused = self.connection
        status, text = self.request(method, path, body)
        if reused and not self.connection:  # the server has restarted, or the VIP has moved
            status, text = self.request(method, path, body)
        if status // 100 != 2 and status not in accept:
            raise Unavailable(f"{method} {path} at {self.address}: {status} {' '.join(line for line in text.splitlines() if line[:3] != '[+]')[:300]}")
        return text

    def get(self, path):
        return json.loads(self.call("GET", path))


class Lab:
    def __init__(self):
        facts = dict(line.split("=", 1) for line in shell("describe").splitlines())
        self.state, self.out, self.build = (pathlib.Path(facts[key]) for key in ("state", "out", "build"))
        self.bridge, self.vip, self.version = facts["bridge"], facts["vip"], facts["version"]
        self.pool = [f"172.18.0.{last}" for last in range(240, 244)]
        self.nodes = {name: Machine(self.state, name, facts[name]) for name in NODES}
        self.masters, self.worker = [self.nodes[name] for name in MASTERS], self.nodes[WORKER]
        self.apis = {master.name: Api(master.address, master, 10) for master in self.masters}  # for the main thread
        self.api = Api(self.vip, self.masters[0], 10)
