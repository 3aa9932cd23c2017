#!/bin/bash
# Five seeds of the chaos test, with a rotation of the CAs and maintenance. Then the operations that no seed draws.
# Level: long, timed
# Frugal
exec "$(dirname "$0")/chaos" 5 6 8 9 10 "$(dirname "$0")"/chaos.d/*.schedule
