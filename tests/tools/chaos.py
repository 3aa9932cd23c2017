"""Tests of the parts of tests/lab/chaos.d that need no lab; run by test_chaos.sh."""
import os
import signal
import subprocess
import types
import unittest

import checker
import health
import history
import plants
import schedule
from faults import FAULTS
from lab import HERE, MASTERS, Machine, read
from operations import OPERATIONS


def event(t, type_, **fields):
    return {"t": t, "type": type_} | fields


def request(type_, began, t, status=200, **fields):
    return event(t, type_, object="secrets/chaos", server="vip", began=began, status=status, **fields)


def fault(t, healed, kind, node, **fields):
    return event(t, "fault", id=f"1.{t}", kind=kind, nodes=[node], began=t - 0.1, **fields), event(healed, "heal", id=f"1.{t}")


def owners(t, until, *nodes, address="vip"):
    return event(t, "owners", until=until, address=address, nodes=list(nodes), samples=1)


def stop(t, node, cause="manifest", after=None):
    return event(t, "stop", node=node, cause=cause, after=after or t - 0.1)


def down(t, until, node):
    return event(t, "etcd", node=node, running=False), event(until, "etcd", node=node, running=True)


def database_down(t, until, node):
    return event(t, "database", node=node, running=False), event(until, "database", node=node, running=True)


def taken(t, node, cause="eviction"):
    return event(t, "taken", node=node, cause=cause)


def off(t, until, node):
    return event(t, "power", node=node, on=False), event(until, "power", node=node, on=True)


def api_withdrawn(t, node):
    return event(t, "withdrawn", node=node, service="default/kubernetes", after=t)


def withdrawn(t, node, after=None):
    return event(t, "withdrawn", node=node, service="default/shop", after=after or t - 1)


def ready(t, *nodes, began=None):
    return event(t, "endpoints", began=began or t - 0.1, ready={"default/shop": list(nodes)})


GOOD = [*(event(0, "etcd", node=name, running=True) for name in MASTERS), owners(0, 100, "host1"),
        *(event(0, "database", node=name, running=True) for name in MASTERS), event(101, "kept", acknowledged=9, lost=0),
        event(1, "step", number=1, operation="config", faults=1, stops=True), event(3, "command", node="host1", text="config apply"),
        *fault(4, 5, "kill", "host2"), request("write", 10, 11, value=5), request("read", 12, 13, value=5), stop(80, "host1", "maintenance"),
        event(90, "exit", status=0), event(91, "settled", problem=None), event(92, "claim", problems=[]),
        ready(2, *MASTERS), event(99, "marked", pods=[]), event(100, "final"), request("read", 101, 102, value=5)]
FROZEN = fault(20, 30, "freeze", "host1", agent=True)

# The name of a case, the invariant that it violates, and the events that it adds to GOOD.
CASES = [
    ("nothing", None),
    ("an older value", "no_lost_write", request("read", 20, 21, value=4)),
    ("a deleted object", "no_lost_write", request("read", 20, 21, 404, value=None)),
    ("a value that is written twice", "no_lost_write", request("write", 20, 21, value=5)),
    ("a slow read that began before the acknowledgment", None, request("read", 10.5, 21, value=4)),
    ("a write without a response may be lost", None, request("write", 20, 21, 0, value=6)),
    ("a missing key", "secrets_readable", request("read", 20, 21, 500, error="no matching prefix found")),
    ("an outage", None, request("read", 20, 21, 500, error="etcdserver: request timed out")),
    ("a final read that fails", "secrets_readable", request("read", 103, 104, 0, error="timed out")),
    ("two owners in one sample", "one_owner", owners(20, 20, "host1", "host2")),
    ("a frozen owner", None, *FROZEN, owners(20.3, 22.5, "host1", "host2")),
    ("a frozen owner for too long", "one_owner", *FROZEN, owners(20.3, 22.7, "host1", "host2")),
    ("a frozen owner of several addresses", None, *FROZEN, owners(20.3, 22.5, "host1", "host2", address="pool")),
    ("the same for too long", "one_owner", *FROZEN, owners(20.3, 22.7, "host1", "host2", address="pool")),
    ("two owners before the freeze", "one_owner", *FROZEN, owners(19, 21, "host1", "host2")),
    ("another master is frozen", "one_owner", *FROZEN, owners(20.3, 21, "host2", "host3")),
    ("another process is frozen", "one_owner", *fault(20, 30, "freeze", "host1", agent=False), owners(20.3, 21, "host1", "host2")),
    ("a stop during a long outage", "quorum_kept", *down(20, 50, "host3"), stop(40, "host1")),
    ("a stop during a partition", "quorum_kept", *fault(20, 50, "partition", "host3", isolates=True), stop(40, "host1")),
    ("an outage that began before the command", "quorum_kept", *down(2, 50, "host3"), stop(6, "host1", "maintenance")),
    ("an outage after the probe", None, *down(30, 50, "host3"), stop(40, "host1")),
    ("a stop that was observed late", None, *down(20, 50, "host3"), stop(40, "host1", after=30)),
    ("a stop of the isolated master", None, *fault(20, 50, "partition", "host1", isolates=True), stop(40, "host1")),
    ("two stops at once", "quorum_kept", stop(39, "host2"), *down(41, 50, "host2"), stop(40, "host1")),
    ("two stops in turn", None, stop(30, "host2"), *down(31, 39, "host2"), stop(40, "host1")),
    ("a manifest that was put back", None, stop(30, "host2"), stop(40, "host1")),
    ("two evictions in turn", None, taken(20, "host1"), *database_down(21, 40, "host1"), taken(41, "host2")),
    ("an eviction during a slow start", "database_kept", taken(20, "host1"), *database_down(21, 40, "host1"), taken(25, "host2")),
    ("maintenance during a recovery", "database_kept", *database_down(20, 60, "host1"), taken(40, "host2", "maintenance")),
    ("a crash just before an eviction", None, *database_down(20, 60, "host1"), taken(25, "host2")),
    ("an eviction of a member that is down", None, *database_down(20, 60, "host1"), *database_down(20, 60, "host2"), taken(40, "host2")),
    ("a plain reboot during a recovery", None, *database_down(20, 60, "host1"), *fault(36, 45, "reboot", "host2"), taken(40, "host2")),
    ("an eviction elsewhere meanwhile", "database_kept", *database_down(20, 60, "host1"), *fault(36, 45, "reboot", "host2"), taken(40, "host3")),
    ("a lost write of the database", "database_kept", event(102, "kept", acknowledged=9, lost=1)),
    ("a withdrawal after triarch was killed", "reachable_kept", withdrawn(7, "host2")),
    ("a withdrawal of a dead node", None, *off(20, 30, "host4"), withdrawn(22, "host4")),
    ("a withdrawal of another node", "reachable_kept", *off(20, 30, "host4"), withdrawn(22, "host1")),
    ("a withdrawal before the loss", "reachable_kept", *off(20, 30, "host4"), withdrawn(19, "host4")),
    ("a withdrawal long after the return", "reachable_kept", *off(20, 30, "host4"), withdrawn(60, "host4")),
    ("a withdrawal that was observed late", None, *off(20, 30, "host4"), withdrawn(60, "host4", after=22)),
    ("a withdrawal of an isolated master", None, *fault(20, 30, "partition", "host3", isolates=True), withdrawn(22, "host3")),
    ("a withdrawal by an isolated master", "reachable_kept", *fault(20, 30, "partition", "host3", isolates=True), withdrawn(22, "host4")),
    ("a withdrawal after one cut link", "reachable_kept", *fault(20, 30, "partition", "host3", isolates=False), withdrawn(22, "host3")),
    ("a withdrawal after two", None, *fault(20, 30, "partition", "host2"), *fault(21, 30, "partition", "host3"), withdrawn(23, "host1")),
    ("an API server without etcd leaves", None, *down(20, 30, "host2"), api_withdrawn(28, "host2")),
    ("an API server with a slow disk leaves", None, *fault(20, 40, "slow-disk", "host2"), api_withdrawn(32, "host2")),
    ("another API server leaves", "reachable_kept", *fault(20, 40, "slow-disk", "host2"), api_withdrawn(32, "host3")),
    ("a repaired API server leaves", "reachable_kept", *down(20, 30, "host2"), api_withdrawn(60, "host2")),
    ("the pods of a sick master leave", "reachable_kept", *down(20, 30, "host2"), withdrawn(28, "host2")),
    ("a dead endpoint stays", "dead_withdrawn", *fault(70, 90, "power", "host4"), *off(70, 90, "host4"), ready(86, "host1", "host4")),
    ("a dead master stays", "dead_withdrawn", *off(70, 90, "host1"), *down(70, 95, "host1"), ready(86, *MASTERS)),
    ("a dead endpoint leaves and returns", None, *off(70, 90, "host4"), ready(86, *MASTERS), ready(95, "host1", "host4")),
    ("a slow list", None, *off(70, 90, "host4"), ready(86, "host1", "host4", began=71)),
    ("the last endpoint", None, *off(70, 90, "host4"), ready(86, "host4")),
    ("two dead nodes", None, *off(70, 90, "host4"), *off(71, 90, "host2"), ready(87, "host1", "host2", "host4")),
    ("a loss while a master is frozen", None, *off(70, 90, "host4"), *fault(69, 84, "freeze", "host1", agent=False), ready(86, "host1", "host4")),
    ("a loss without a quorum", None, *off(70, 90, "host1"), *down(69, 84, "host2"), ready(86, *MASTERS)),
    ("a pod stays marked", "no_pod_marked", event(99, "marked", pods=["default/shop-1"])),
    ("a false success", "commands_truthful", event(93, "claim", problems=["the file is old"])),
    ("no recovery", "recovers", event(93, "settled", problem="halted")),
    ("a refusal without faults", "recovers", event(93, "refused", problem="busy")),
    ("a crashed observer", "no_test_error", event(20, "error", problem="Traceback")),
]


def violated(events):
    return [violation.invariant for violation in checker.check(sorted(events, key=lambda event: event["t"]))]


class Checker(unittest.TestCase):
    def test_cases(self):
        for name, invariant, *events in CASES:
            with self.subTest(name):
                self.assertEqual(violated(GOOD + events), [invariant] if invariant else [])

    def test_every_invariant_has_a_case(self):
        self.assertEqual({case[1] for case in CASES} - {None}, {invariant.__name__ for invariant in checker.INVARIANTS})

    def test_missing_evidence_fails(self):
        self.assertEqual(violated([]), ["enough_evidence"])
        for type_ in {event["type"] for event in GOOD} - {"heal", "exit"}:
            with self.subTest(type_):
                self.assertEqual(violated(event for event in GOOD if event["type"] != type_), ["enough_evidence"])

    def test_a_fault_outside_the_command_has_not_landed(self):
        self.assertEqual([hit["t"] for hit in checker.landed([*GOOD, *fault(1.5, 2, "power", "host1"), *fault(95, 96, "power", "host1")])], [4])

    def test_the_timeline_shows_an_outage_once(self):
        lines = history.timeline(GOOD + [request("read", t, t + 1, 0, error="refused") for t in (20, 22)])
        self.assertEqual(sum("refused" in line for line in lines), 1)


class Schedules(unittest.TestCase):
    def test_a_seed_determines_its_file(self):
        self.assertEqual(schedule.parse(schedule.dump(schedule.generate(1, 20))), schedule.generate(1, 20))
        self.assertNotEqual(schedule.generate(1, 20), schedule.generate(2, 20))

    def test_the_long_tests_have_every_operation_and_fault_each_day(self):
        fixed = [step for path in HERE.glob("*.schedule") for step in schedule.parse(path.read_text())]
        for seed in range(20270101, 20270132):
            steps = schedule.complete(seed) + fixed
            self.assertEqual({step["operation"] for step in steps}, set(OPERATIONS))
            self.assertEqual({fault["kind"] for step in steps for fault in step["faults"]}, set(FAULTS))
            self.assertNotEqual(schedule.complete(seed), schedule.complete(seed + 1))


class Plants(unittest.TestCase):
    def test_the_edits_apply(self):
        for name in plants.PLANTS:
            with self.subTest(name):
                self.assertTrue(any(text != plants.sources()[path] for path, text in plants.edited(name).items()))


class Advice(unittest.TestCase):
    def test_only_a_command_for_this_master_is_followed(self):
        status = "Wait for `triarch join` to finish on host3. See `triarch master list`."
        master = types.SimpleNamespace(ask=lambda _: status)
        lab = types.SimpleNamespace(masters=[master])
        self.assertIsNone(health.advice(lab))
        status += " Run `triarch rollout resume`."
        self.assertEqual(health.advice(lab), (master, ["rollout", "resume"]))


class Commands(unittest.TestCase):
    def test_a_machine_ends_although_its_command_was_stopped(self):
        status = self.end_machine(lambda pid, *words: Machine.command(types.SimpleNamespace(pid=lambda: pid), *words))
        self.assertEqual(status, -signal.SIGKILL)

    def test_so_it_does_with_a_command_of_a_scenario(self):
        library = os.path.join(os.path.dirname(__file__), "../lab/lib.sh")
        script = 'source "$0"; first=$1; machine_pid() { echo "$first"; }; on host1 A=b "${@:2}" 2>/dev/null'
        self.assertEqual(self.end_machine(lambda *words: ["bash", "-c", script, library, *words]), 128 + signal.SIGKILL)

    def end_machine(self, enter):
        """Returns the command's status. The machine's first process stops all others before it ends, as systemd does."""
        init = "echo; read; kill -STOP -1; sleep 0.2"
        with subprocess.Popen(["unshare", "-mpuinC", "--kill-child", "bash", "-c", init], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as machine:
            machine.stdout.readline()
            pid = read(f"/proc/{machine.pid}/task/{machine.pid}/children").strip()
            line = enter(pid, "sh", "-c", "echo; exec sleep 600")
            with subprocess.Popen(line, stdout=subprocess.PIPE, start_new_session=True) as command:
                command.stdout.readline()
                machine.stdin.close()
                try:
                    self.assertEqual(machine.wait(60), 0)
                finally:
                    os.killpg(command.pid, signal.SIGCONT)
            return command.returncode


unittest.main()
