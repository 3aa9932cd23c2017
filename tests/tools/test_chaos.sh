#!/bin/bash
# The pure parts of tests/lab/chaos: the checker on synthetic histories, the schedules, and the edits of the planted defects.
# Level: ci, untimed
tests=$(dirname "$0")/..
PYTHONPATH=$tests/lab/chaos.d:$tests/lab exec /usr/bin/python3 "$tests/tools/chaos.py"
