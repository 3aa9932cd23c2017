#!/usr/bin/env python3
"""Observes which scheduler and which controller manager is active, from the processes and not from their Leases.

usage: leaders.py watch LAB_STATE         prints "NS COMPONENT MASTER PID begins|fails|ends" (CLOCK_MONOTONIC) until it is killed
       leaders.py check LOG [--faults]    prints each change of the leader, and fails if two were active at once, or none ever

A process is active from its log line about the acquired Lease until it exits. A scheduler ends a moment earlier: it logs that it stops
serving when it cancels its work, and then releases its Lease itself.

A scheduler "fails" when it logs that it could not renew its Lease. It then keeps running while it tries to release the Lease, which can
outlast the Lease if it has lost etcd, also with kubeadm. --faults reports an overlap with such a scheduler, but does not fail for it.
"""
import dataclasses
import datetime
import glob
import os
import re
import select
import sys
import time

COMPONENTS = {"kube-scheduler\n": "kube-scheduler", "kube-controller\n": "kube-controller-manager"}  # by /proc/PID/comm
SCAN_S = 0.5
TICK_NS = 10**9 // os.sysconf("SC_CLK_TCK")


@dataclasses.dataclass
class Process:
    component: str
    master: str
    pid: int
    started: int
    exited: int = 0
    active: bool = False

    def say(self, at, active):
        if active != self.active:
            print(at, self.component, self.master, self.pid, "begins" if active else "ends", flush=True)
        self.active = active


def read(pid, name):
    with open(f"/proc/{pid}/{name}") as file:
        return file.read()


def identify(pid):
    """Returns the process if it belongs to a master's control plane. The lab's operators are schedulers too."""
    component = COMPONENTS.get(read(pid, "comm"))
    if not component or "--kubeconfig=/etc/kubernetes/" not in read(pid, "cmdline"):
        return None
    ticks = int(read(pid, "stat").rpartition(")")[2].split()[19])
    started = ticks * TICK_NS - time.clock_gettime_ns(time.CLOCK_BOOTTIME) + time.monotonic_ns()
    return Process(component, re.search(r"/(host\d)\b", read(pid, "cgroup"))[1], pid, started)


class Observer:
    def __init__(self, state):
        self.state, self.processes, self.running, self.offsets = state, [], {}, {}

    def find_processes(self):
        for pid in {int(name) for name in os.listdir("/proc") if name.isdigit()} - {p.pid for p in self.running.values()}:
            try:
                if process := identify(pid):
                    self.running[os.pidfd_open(pid)] = process
                    self.processes.append(process)
            except OSError:
                pass  # it has exited

    def new_lines(self, path):
        try:
            with open(path, "rb") as file:  # an open file would keep the machine's tree mounted
                key = path, os.fstat(file.fileno()).st_ino
                file.seek(self.offsets.get(key, 0))
                text = file.read()
        except OSError:
            return []
        text = text[:text.rfind(b"\n") + 1]
        self.offsets[key] = self.offsets.get(key, 0) + len(text)
        return text.decode(errors="replace").splitlines()

    def note(self, component, master, line):
        begins, fails = "successfully acquired lease" in line.lower(), "failed to renew lease" in line.lower()
        if not begins and not (component == "kube-scheduler" and (fails or "Stopped listening on" in line)):
            return
        at = int(datetime.datetime.fromisoformat(line.split()[0]).timestamp() * 1e9) - time.time_ns() + time.monotonic_ns()
        earlier = [p for p in self.processes if (p.component, p.master) == (component, master) and p.started <= at]
        if not earlier:
            return
        process = max(earlier, key=lambda p: p.started)
        if fails:
            print(at, component, master, process.pid, "fails", flush=True)
            return
        process.say(at, begins)
        if process.exited:
            process.say(process.exited, False)

    def read_logs(self):
        for component in COMPONENTS.values():
            for path in glob.glob(f"{self.state}/host?/root/var/log/pods/kube-system_{component}-*/{component}/*.log"):
                for line in self.new_lines(path):
                    self.note(component, os.path.relpath(path, self.state).split("/")[0], line)

    def run(self):
        while True:
            exited = select.select(list(self.running), [], [], SCAN_S)[0]
            now = time.monotonic_ns()
            self.find_processes()
            self.read_logs()
            for descriptor in exited:
                process = self.running.pop(descriptor)
                os.close(descriptor)
                process.exited = now
                process.say(now, False)


def check(path, accepts_failed):
    with open(path) as file:
        events = sorted((int(at), *rest) for at, *rest in map(str.split, file))
    faults = 0
    for component in COMPONENTS.values():
        active, failed, last = {}, set(), None
        own = [event for event in events if event[1] == component]
        for at, _, master, pid, what in own:
            if what == "ends":
                last = active.pop(pid, master), at
                continue
            if what == "fails":
                failed.add(pid)
                continue
            if active and accepts_failed and failed >= set(active):
                print(f"{component}: {master} began while {' and '.join(active.values())} was exiting after a failed renewal")
            elif active:
                faults += 1
                print(f"{component}: TWO ACTIVE: {master} began while {' and '.join(active.values())} ran")
            elif last:
                print(f"{component}: {last[0]} to {master} in {(at - last[1]) / 1e9:.1f} s")
            active[pid] = master
        if not own:
            faults += 1
            print(f"{component}: no active process was observed")
    return faults


if sys.argv[1] == "watch":
    Observer(sys.argv[2]).run()
sys.exit(check(sys.argv[2], sys.argv[3:] == ["--faults"]) > 0)
