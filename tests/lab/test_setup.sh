#!/bin/bash
# Machines with packages form a cluster. Its configuration changes, and a master is repaired and then replaced.
# Level: ci, untimed
exec "$(dirname "$0")/steps" init_join objects rights addons worker life_config life_repair life_replace
