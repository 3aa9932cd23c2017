"""One run of a schedule: it plays the operator, injects the faults, and records the history."""
import collections
import contextlib
import datetime
import os
import re
import signal
import subprocess
import threading
import time
import traceback

import checker
import databases
import endpoints
import health
import observers
from faults import FAULTS
from lab import Unavailable, read, shell
from operations import BEFORE, OPERATIONS, QUICKLY

COMMAND_S = 1200  # the limit for one command, and for one wait for health
STUCK_S = 330     # the limit without any progress; the kubelet's longest restart back-off is 300 s
ADVICE_S = 60     # without progress for this long, the operator reads `triarch status`
EFFECT_S = 90     # an API server reloads its certificate within a minute

Result = collections.namedtuple("Result", "status lines")


class Violated(Exception):
    """The history has a violation, so the run ends early."""


class Injection:
    """A fault of the current step, which waits for its cue in a thread."""

    def __init__(self, run, id_, fault, node):
        self.run, self.id, self.fault, self.active = run, id_, fault, node
        self.cued, self.begun, self.canceled = threading.Event(), threading.Event(), threading.Event()
        self.thread = run.history.thread(self.inject)

    def offer(self, line):
        if not self.cued.is_set() and re.search(self.fault["cue"], line):
            self.active = (re.findall(r"\bhost[1-4]\b", line) or [self.active])[0]
            self.cued.set()

    def target(self):
        roles = {"active": self.active, "vip": (self.run.owners.of(self.run.lab.vip) or [self.active])[0]}
        return self.run.lab.nodes[roles.get(self.fault["target"], self.fault["target"])]

    def inject(self):
        history, kind, variant = self.run.history, self.fault["kind"], self.fault.get("variant")
        self.cued.wait()
        try:
            if self.canceled.wait(self.fault["delay"]):
                return
            with self.run.power if kind in ("power", "blackout", "reboot", "empty-disk") else contextlib.nullcontext():
                machine, began = self.target(), history.now()
                with FAULTS[kind].inject(self.run.lab, machine, variant) as fields:
                    if fields is not None:
                        lasts = fields.pop("lasts", lambda: None)
                        history.add("fault", id=self.id, kind=kind, variant=variant, began=began, **{"nodes": [machine.name]} | fields)
                        self.begun.set()
                        self.run.violated.wait(self.fault["seconds"])
                        lasts()
                        history.add("heal", id=self.id)
        finally:
            self.begun.set()

    def finish(self):
        self.canceled.set()
        self.cued.set()
        self.thread.join()


class Run:
    def __init__(self, lab, history):
        self.lab, self.history = lab, history
        self.owners = observers.Owners(lab, history)
        self.members = {master.name: observers.Member(master, history) for master in lab.masters}
        self.database = databases.Database(lab, history)
        self.stop, self.violated, self.power = threading.Event(), threading.Event(), threading.Lock()
        self.injections, self.last, self.process = [], Result(None, []), None

    def cue(self, line):
        for injection in self.injections:
            injection.offer(line)
        if match := re.match(r"(host\d)\b.*waiting for kubelet package (v[\d.]+\d)", line):
            link = self.lab.nodes[match[1]].root / "usr/bin/kubelet"
            subprocess.run(["ln", "-sf", f"/opt/kube/{match[2][1:].rpartition('.')[0]}/kubelet", link])

    def fault_pending(self):
        return not all(injection.begun.is_set() for injection in self.injections)

    def command(self, machine, *words, stdin=""):
        """Runs triarch as the operator. The status is None if the machine is off."""
        self.pause(0)
        try:
            line = machine.command("timeout", "-k5", str(COMMAND_S), "stdbuf", "-oL", "triarch", *words)
        except Unavailable as error:
            self.pause(0.1)
            return Result(None, [str(error)])
        lines = []
        self.history.add("command", node=machine.name, text=" ".join(words))
        with subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as self.process:
            with contextlib.suppress(BrokenPipeError), self.process.stdin:
                self.process.stdin.write(stdin)
            self.cue("started")
            for text in map(str.rstrip, self.process.stdout):
                lines.append(text)
                if text[:1].strip():  # without the indented lines of previews
                    self.history.add("output", text=text)
                    self.cue(text)
        self.history.add("exit", status=self.process.returncode)
        self.last = Result(self.process.returncode, lines)
        return self.last

    def pause(self, seconds):
        if self.violated.wait(seconds):
            raise Violated

    def watch_history(self):
        """Ends the run soon after a violation, and interrupts the operator's command. Two owners leave no damage, so the run continues."""
        while not self.stop.wait(5):
            if any(violation.invariant != "one_owner" for violation in checker.check(list(self.history.events), complete=False)):
                self.violated.set()
                if self.process and self.process.poll() is None:
                    for child in read(f"/proc/{self.process.pid}/task/{self.process.pid}/children").split():
                        with contextlib.suppress(ProcessLookupError):
                            os.kill(int(child), signal.SIGTERM)

    def settle(self, timers=False):
        """Waits for a healthy cluster. The only help that it gives is the command that `triarch status` prints, once."""
        start = progressed = time.monotonic()
        seen, advised = set(), []
        while (problem := health.first_problem(self.lab, timers)) and time.monotonic() < min(progressed + STUCK_S, start + COMMAND_S):
            self.cue(problem)
            if problem not in seen:
                seen.add(problem)
                progressed = time.monotonic()
                self.history.add("waiting", text=problem)
            if problem.startswith(health.HALTED) or time.monotonic() > progressed + ADVICE_S:
                if (advice := health.advice(self.lab)) and advice not in advised:
                    advised.append(advice)
                    self.history.add("advice", text=" ".join(advice[1]))
                    self.command(advice[0], *advice[1], *(QUICKLY if advice[1][0] == "rollout" else ()))
                    progressed = time.monotonic()
            self.pause(min(0.5 + (time.monotonic() - start) / 20, 3))
        self.history.add("settled", problem=problem and f"the cluster does not become healthy: {problem}")
        if problem:
            raise Violated

    def missing(self, operation, seconds):
        """Returns what the operation's effect still lacks after that time."""
        end = time.monotonic() + seconds
        while True:
            try:
                problems = [*operation.on_disk(), *operation.in_effect()]
            except (Unavailable, OSError) as error:
                problems = [f"its effect cannot be inspected: {error}"]
            if not problems or time.monotonic() >= end:
                return problems
            self.pause(1)

    def claim(self, problems):
        self.history.add("claim", problems=problems)
        if problems:
            raise Violated

    def attempt(self, operation):
        try:
            succeeded = operation.perform()
        except Unavailable as error:
            self.last, succeeded = Result(None, [str(error)]), False
        if succeeded:
            self.claim(list(operation.on_disk()))
        return succeeded

    def follow(self):
        """Follows a rollout whose command a fault has ended, so that the remaining faults get their cues."""
        for master in self.lab.masters:
            for injection in self.injections:
                if injection.cued.is_set():
                    injection.thread.join()
            if self.fault_pending() and self.members[master.name].voter:  # after a failed join, it is not a master yet
                shell("poll", 180, "on", master.name, "triarch", "maintenance", "status")
                self.command(master, "rollout", "status", "--watch")

    def attempt_with_faults(self, number, step, operation):
        self.injections = [Injection(self, f"{number}.{n}", fault, step["node"]) for n, fault in enumerate(step["faults"], 1)]
        try:
            self.cue("before")
            for injection in self.injections:
                if injection.fault["cue"] == BEFORE:
                    injection.begun.wait()
            if not (succeeded := self.attempt(operation)):
                self.follow()
            return succeeded
        finally:
            for injection in self.injections:
                injection.canceled.set()
            for injection in self.injections:
                injection.finish()

    def step(self, number, step, previous):
        operation = OPERATIONS[step["operation"]](self, step, previous)
        if operation.locks and self.lab.masters[0].json("maintenance", "status")["turn"]:
            self.settle(timers=True)
        operation.prepare()
        since = len(self.history.events)
        self.history.add("step", number=number, operation=step["operation"], faults=len(step["faults"]), stops=operation.stops)
        if not (succeeded := self.attempt_with_faults(number, step, operation)):
            operation.resume()
        self.settle()
        if not succeeded and (list(operation.on_disk()) or self.missing(operation, 20)):
            if not self.attempt(operation):
                self.history.add("refused", problem=f"{step['operation']} fails on a healthy cluster without faults: {self.last.lines[-1:]}")
                raise Violated
            self.settle()
        self.claim(self.missing(operation, EFFECT_S))
        operation.follow_up()
        self.await_clients(len(self.history.events))
        part = self.history.events[since:]
        hits = ", ".join(f"{fault['kind']} of {'+'.join(fault['nodes'])}" for fault in checker.landed(part)) or "no fault"
        print(f"  {number}. {step['operation']} with {hits}: {'succeeded' if succeeded else 'interrupted'}, {part[-1]['t'] - part[0]['t']:.0f} s")
        return operation

    def await_clients(self, since):
        end = time.monotonic() + EFFECT_S
        while not checker.select(self.history.events[since:], "write", status=200, server="vip", object="secrets/chaos"):
            if time.monotonic() > end:
                self.history.add("settled", problem="the cluster looks healthy, but accepts no write through the VIP")
                raise Violated
            self.pause(0.2)

    def await_pods(self):
        end = time.monotonic() + EFFECT_S
        while (pods := list(endpoints.marked_pods(self.lab.api))) and time.monotonic() < end:
            self.pause(1)
        self.history.add("marked", pods=pods)

    def play(self, steps):
        history, lab, threads, operation = self.history, self.lab, [], None
        history.add("start", text=f"{datetime.datetime.now().isoformat()} {lab.worker.ask('version').strip()}")
        try:
            self.settle()
            observers.Client(history, "vip", lab.api).create_all()
            threads = [history.thread(observer.run, self.stop) for observer in (self.owners, *observers.clients(lab, history))]
            threads += [history.thread(observers.watch_members, self.members.values(), self.stop), history.thread(self.watch_history)]
            threads += [history.thread(endpoints.Endpoints(lab, history).run, self.stop), history.thread(endpoints.watch_power, lab, history, self.stop)]
            threads += [history.thread(self.database.write, self.stop), history.thread(self.database.watch, self.stop)]
            self.await_clients(0)
            for number, step in enumerate(steps, 1):
                operation = self.step(number, step, operation)
            self.settle(timers=True)
            self.await_pods()
            self.end(threads)
            history.add("final")
            self.database.check()
            for name, api in lab.apis.items():
                observers.Client(history, name, api).read_all()
            observers.Client(history, "vip", lab.api).delete_all()
        except Violated:
            pass
        except Exception:
            history.add("error", problem=traceback.format_exc())
        finally:
            self.end(threads)

    def end(self, threads):
        self.stop.set()
        for thread in threads:
            thread.join()
