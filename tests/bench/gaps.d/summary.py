#!/usr/bin/env python3
"""Prints the median and the worst of the rows of tests/bench/gaps on standard input, and the ratio of each median to kubeadm's."""
import collections
import math
import statistics
import sys


def number(word):
    return {"none": math.inf, "-": math.nan}.get(word) or float(word)


def show(setup, event, what, values, digits=0):
    cells = ("-" if math.isnan(v) else "none" if math.isinf(v) else f"{v:.{digits}f}" for v in values)
    print(f"{setup:<8} {event:<10}" + "".join(f"{cell:>10}" for cell in cells), what)


trials = collections.defaultdict(list)
for setup, event, *words in map(str.split, sys.stdin):
    trials[setup, event].append([number(word) for word in words])
medians = {key: [statistics.median(column) for column in zip(*rows)] for key, rows in trials.items()}
for (setup, event), rows in trials.items():
    show(setup, event, f"median of {len(rows)}", medians[setup, event])
    show(setup, event, "worst", [max(column) for column in zip(*rows)])
    if setup != "kubeadm" and ("kubeadm", event) in medians:
        pairs = zip(medians[setup, event], medians["kubeadm", event])
        show(setup, event, "ratio to kubeadm", [own / theirs if theirs else math.nan for own, theirs in pairs], 2)
