#!/bin/bash
# The chaos test with each operation and each kind of fault that a seed can draw. TEST_SEED decides their order, targets and moments.
# Level: long, timed
# Frugal
echo "TEST_SEED=${TEST_SEED:=1}"
exec "$(dirname "$0")/chaos" --complete "$TEST_SEED"
