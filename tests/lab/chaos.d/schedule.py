"""The schedule, a pure function of the seed. Its file has one step per line:

    {"operation": "config", "variant": "etcd", "node": "host2", "faults": [
        {"kind": "partition", "variant": "inbound", "target": "active", "cue": "step (3|4) of", "delay": 0.4, "seconds": 6}]}

A fault begins `delay` seconds after a line of the command's output matches `cue`. Its target is a node, "vip" for the VIP's owner, or
"active" for the node that the line names, or else the node of the command. A replay repeats these choices, but not the exact timing.
"""
import json
import random

from faults import FAULTS
from lab import MASTERS, NODES
from operations import OPERATIONS, STARTED

LENGTH = 6
TARGETS = ("active",) * 4 + ("vip",) * 2 + NODES


class Dice(random.Random):
    """Uses only random(), the one method whose sequence Python keeps between versions."""

    def pick(self, items):
        return items[int(self.random() * len(items))]

    def weighted(self, table, without):
        return self.pick([name for name, entry in table.items() if name not in without for _ in range(entry.weight)])


def draw_fault(dice, operation, others):
    kind, cue = dice.weighted(FAULTS, [other["kind"] for other in others]), dice.pick(operation.cues)
    return {"kind": kind, "variant": dice.pick(FAULTS[kind].variants), "target": dice.pick(TARGETS if operation.once else TARGETS[:-1]), "cue": cue,
            "delay": round(dice.random() * (0.3 if cue == STARTED else 2), 2), "seconds": dice.pick(FAULTS[kind].seconds)}


def draw_steps(dice, length, excluded):
    """Draws `length` steps and the follower of the last, or stops when `excluded(steps)` returns all operations."""
    steps, name = [], None
    while name or (len(steps) < length and drawable(OPERATIONS) - excluded(steps)):
        name = name or dice.weighted(OPERATIONS, excluded(steps))
        operation, faults = OPERATIONS[name], []
        for _ in range(dice.pick(operation.faults)):
            faults.append(draw_fault(dice, operation, faults))
        steps.append({"operation": name, "variant": dice.pick(operation.variants), "node": dice.pick(MASTERS), "faults": faults})
        name = dice.pick(operation.then)
    return steps


def generate(seed, length):
    return draw_steps(Dice(seed), length, used_up)


def complete(seed):
    """Returns a schedule with each operation that a seed can draw exactly once, and with each such fault."""
    dice = Dice(seed)
    while True:
        steps = draw_steps(dice, len(OPERATIONS), operations_of)
        followers = {follower for name in operations_of(steps) for follower in OPERATIONS[name].then if follower}
        if followers <= operations_of(steps) and {fault["kind"] for step in steps for fault in step["faults"]} == drawable(FAULTS):
            return steps


def drawable(table):
    return {name for name, entry in table.items() if entry.weight}


def operations_of(steps):
    return {step["operation"] for step in steps}


def used_up(steps):
    """Returns the operations that a cluster cannot repeat after these steps."""
    return {step["operation"] for step in steps if OPERATIONS[step["operation"]].once}


def dump(steps):
    return "".join(json.dumps(step) + "\n" for step in steps)


def parse(text):
    return [json.loads(line) for line in text.splitlines() if line.strip()]
