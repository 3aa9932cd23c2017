#!/bin/bash
# Machines with packages form a cluster. Its Jobs are interrupted by reboots. It survives a slow disk, its configuration changes, and a master is repaired, cloned and replaced.
# Level: ci, untimed
exec "$(dirname "$0")/steps" init_join objects rights addons worker interruptions slow_leader life_config life_repair clone findings-changes life_replace
