#!/bin/bash
# One short seed of the chaos test: a configuration change and a snapshot, with a partition and killed and frozen processes.
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

workload_ensure
"$lab_dir/chaos" --existing --steps 2 102 || fail "the checker has found a violation"
finish
