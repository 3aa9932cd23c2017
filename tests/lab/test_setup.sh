#!/bin/bash
# Machines with packages form a cluster. It survives a slow disk, its configuration changes, and a master is repaired and then replaced.
# Level: ci, untimed
exec "$(dirname "$0")/steps" init_join objects rights addons worker slow_leader life_config life_repair findings-changes life_replace
