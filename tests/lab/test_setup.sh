#!/bin/bash
# Machines with packages form a cluster, and a master is repaired.
# In the case "full", the cluster also survives a slow disk, its configuration changes, and a master is cloned and then replaced.
# Level: ci, untimed
# Case full: long, untimed
# Frugal
[ "${TEST_CASE:-}" = full ] || exec "$(dirname "$0")/steps" init_join objects rights addons worker life_repair findings
exec "$(dirname "$0")/steps" init_join objects rights addons worker slow_leader life_config life_repair clone findings-changes life_replace
