"""The clients and observers that fill the history. They judge nothing, and never ask triarch."""
import base64
import collections
import contextlib
import itertools
import json
import re
import socket
import subprocess
import time

from lab import Api, read

NAMESPACE = "/api/v1/namespaces/default/"
COUNTERS = ("configmaps/chaos", "secrets/chaos")
OBJECTS = COUNTERS + ("secrets/chaos-resting",)  # no client rewrites this one with a new key
MAINTENANCE_MARK = "/root/chaos-maintenance"
REQUEST_PAUSE_S, ARP_PERIOD_S, MEMBER_PERIOD_S = 0.3, 0.05, 0.1


class Client:
    def __init__(self, history, server, api):
        self.history, self.server, self.api = history, server, api

    def read(self, name):
        """Returns the object's metadata and value, or None."""
        began = self.history.now()
        status, text = self.api.request("GET", NAMESPACE + name)
        found, result = None, {"error": text[:400]}
        if status == 200:
            body = json.loads(text)
            found = body["metadata"], int(base64.b64decode(body["data"]["value"]))
            result = {"value": found[1]}
        elif status == 404 and name.split("/")[1] in text:
            result = {"value": None}
        self.history.add("read", object=name, server=self.server, began=began, status=status, **result)
        return found

    def write(self, name, metadata, value):
        began = self.history.now()
        body = {"metadata": metadata, "data": {"value": base64.b64encode(b"%d" % value).decode()}}
        method, path = ("PUT", name) if value else ("POST", name.split("/")[0])
        status, _ = self.api.request(method, NAMESPACE + path, body)
        self.history.add("write", object=name, server=self.server, began=began, status=status, value=value)
        return status

    def delete_all(self):
        for name in OBJECTS:
            self.api.call("DELETE", NAMESPACE + name, accept=[404])

    def create_all(self):
        self.delete_all()
        for name in OBJECTS:
            if (status := self.write(name, {"name": name.split("/")[1]}, 0)) != 201:
                raise RuntimeError(f"failed to create {name}: HTTP {status}")

    def read_all(self):
        """Reads the test's objects and every other Secret. A list could come from the watch cache, so each is read by name."""
        for name in OBJECTS:
            self.read(name)
        for secret in self.api.get("/api/v1/secrets")["items"]:
            began, name = self.history.now(), "{namespace}/secrets/{name}".format(**secret["metadata"])
            status, text = self.api.request("GET", "/api/v1/namespaces/" + name)
            self.history.add("read", object=name, server=self.server, began=began, status=status, **({} if status in (200, 404) else {"error": text[:400]}))

    def run(self, stop):
        for name in itertools.cycle(OBJECTS):
            if (found := self.read(name)) and name in COUNTERS:
                self.write(name, found[0], found[1] + 1)
            if stop.wait(REQUEST_PAUSE_S):
                return self.api.close()


class Owners:
    """Broadcasts ARP requests. All machines get a request at the same moment, so two replies to it prove two owners, however late
    they are read. The sender's IP address numbers the request."""

    def __init__(self, lab, history):
        self.history, self.bridge, self.addresses = history, lab.bridge, [lab.vip] + lab.pool
        self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self.socket.bind((lab.bridge, 0x0806))
        self.names, self.spans = {}, {}

    def of(self, address):
        return self.spans.get(address, {}).get("nodes")

    def name(self, mac):
        if mac not in self.names:
            self.names |= re.findall(r"^(\S+) dev vb-(\S+)", subprocess.check_output(["bridge", "fdb", "show"], text=True), re.MULTILINE)
        return self.names.get(mac, mac)

    def sample(self, number):
        sender = bytes([172, 18, 3, 1 + number % 16])
        mac = bytes.fromhex(read(f"/sys/class/net/{self.bridge}/address").replace(":", ""))  # changes with the bridge's ports
        before, replies = self.history.now(), collections.defaultdict(set)
        for address in self.addresses:
            self.socket.sendto(b"\0\1\x08\0\6\4\0\1" + mac + sender + bytes(6) + socket.inet_aton(address), (self.bridge, 0x0806, 0, 0, b"\xff" * 6))
        after = self.history.now()
        time.sleep(ARP_PERIOD_S)
        with contextlib.suppress(BlockingIOError):
            while packet := self.socket.recv(64):
                if packet[7] == 2 and packet[24:28] == sender:
                    replies[socket.inet_ntoa(packet[14:18])].add(self.name(packet[8:14].hex(":")))
        for address in self.addresses:
            if self.of(address) != sorted(replies[address]):
                self.flush(address)
                self.spans[address] = {"t": after, "nodes": sorted(replies[address]), "samples": 0}
            self.spans[address]["until"] = before
            self.spans[address]["samples"] += 1

    def flush(self, address):
        if self.of(address):
            self.history.add("owners", address=address, **self.spans[address])

    def run(self, stop):
        with self.socket:
            for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
                self.sample(number)
        for address in self.addresses:
            self.flush(address)


class Member:
    """Watches a master's etcd process, and the two ways in which triarch stops it: its manifest, and granted maintenance."""

    def __init__(self, machine, history):
        self.machine, self.history = machine, history
        self.pid, self.searched, self.sampled, self.files = None, -1, 0, self.read_files()
        self.voter = True  # False while the machine is being replaced

    def read_files(self):
        return {"manifest": self.machine.manifest("etcd"), "maintenance": self.machine.file(MAINTENANCE_MARK)}

    def sample(self):
        name, now, files = self.machine.name, self.history.now(), self.read_files()
        for cause, text in files.items():
            if self.voter and self.pid and text != self.files[cause] and (self.files[cause] if cause == "manifest" else text):
                self.history.add("stop", node=name, cause=cause, after=self.sampled)
        self.files, self.sampled = files, now
        if self.pid and read(f"/proc/{self.pid}/comm") != "etcd\n":
            self.pid = None
            self.history.add("etcd", node=name, running=False)
            self.searched = self.history.now() + 0.001
        if not self.pid and now > self.searched + 1:
            if found := self.machine.processes("etcd"):
                self.pid = found[0].pid
                self.history.add("etcd", t=max(self.searched, 0), node=name, running=True)  # the earliest time at which it can have started
            self.searched = now


def watch_members(members, stop):
    while not stop.wait(MEMBER_PERIOD_S):
        for member in members:
            member.sample()


def clients(lab, history):
    """Returns a client of the VIP, and one of each API server."""
    return [Client(history, "vip", Api(lab.vip, lab.masters[0], 3))] + [Client(history, m.name, Api(m.address, m, 3)) for m in lab.masters]
