#!/bin/bash
# A cluster of the previous release is upgraded, maintained, renewed and recovered, and gets new keys.
# Level: ci, untimed
# Frugal
exec "$(dirname "$0")/steps" upgrade life_upgrade life_maintenance life_renewal life_recover findings logs
