#!/bin/bash
# The chaos test replays its fixed schedules: the operations and faults that no seed draws. Add the schedule of each finding.
# Level: long, timed
# Frugal
exec "$(dirname "$0")/chaos" "$(dirname "$0")"/chaos.d/*.schedule
