#!/bin/bash
# Bare machines form a hardened cluster from a signed bundle, which then survives a broken holder and goes through the maintenance commands.
# Level: long, untimed
# Frugal
exec "$(dirname "$0")/steps" bundle unusable turn
