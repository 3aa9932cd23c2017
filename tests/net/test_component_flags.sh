#!/bin/bash
# Compares the tables of removed flags, admission plugins, removed and locked feature gates, and mutually exclusive flags with
# the real programs of every Kubernetes minor version that can be installed.
# Level: long, untimed
set -eu
directories=()
for minor in $(tests/lab/programs --minors); do
	directories+=("$minor=$(tests/lab/programs "$minor")")
done
# The API server gets an empty network namespace, in case it accepts a command line that it should refuse.
exec unshare --map-root-user --net /usr/bin/python3 "$(dirname "$0")/component_flags.py" "${directories[@]}"
