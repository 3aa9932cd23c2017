#!/bin/bash
# Joins are undone, killed, simultaneous, stuck and slow, all in one cluster.
# Level: long, timed
exec "$(dirname "$0")/steps" join_undo join_killed join_queue join_stuck join_slow
