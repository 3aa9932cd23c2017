#!/bin/bash
# Five seeds of the chaos test, with an upgrade and the encryption of Secrets.
# Level: long, timed
# Frugal
exec "$(dirname "$0")/chaos" 7 1 2 3 4
