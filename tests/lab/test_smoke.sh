#!/bin/bash
# The demo, which checks each thing that it shows.
# Level: default, timed
# shellcheck source=tests/lab/lib.sh
source "$(dirname "$0")/lib.sh"
in_lab "$lab_dir/demo"
