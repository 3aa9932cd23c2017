#!/bin/bash
# tests/lab/chaos without a lab: the checker on synthetic histories, the schedules, the planted defects, and a command at shutdown.
# Level: ci, untimed
tests=$(dirname "$0")/..
PYTHONPATH=$tests/lab/chaos.d:$tests/lab exec /usr/bin/python3 "$tests/tools/chaos.py"
