#!/bin/bash
# A cluster of the previous release is upgraded, maintained, renewed and recovered, and gets new keys.
# In the case "oldest", the cluster begins with the oldest release.
# Level: ci, untimed
# Case oldest: long, untimed
# Frugal
exec "$(dirname "$0")/steps" "upgrade${TEST_CASE:+-$TEST_CASE}" life_upgrade life_maintenance life_renewal life_recover findings logs
