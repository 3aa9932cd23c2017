#!/bin/bash
# A cluster of the oldest release is upgraded. In the case "full", it is then maintained, renewed and recovered, and gets new keys.
# Level: ci, untimed
# Case full: long, untimed
# Frugal
[ "${TEST_CASE:-}" = full ] || exec "$(dirname "$0")/steps" upgrade life_upgrade findings logs
exec "$(dirname "$0")/steps" upgrade life_upgrade life_maintenance life_renewal life_recover findings logs
