#!/bin/bash
# Five seeds of the chaos test, with a rotation of the CAs and maintenance.
exec "$(dirname "$0")/chaos" 5 6 8 9 10
