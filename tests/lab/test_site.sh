#!/bin/bash
# A cluster loses its worker, gets Service addresses, is shut down, moves to another network, and gets a witness.
# Level: long, timed
# Frugal
exec "$(dirname "$0")/steps" node_loss services life_move life_witness
