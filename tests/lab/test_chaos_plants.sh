#!/bin/bash
# The chaos test finds each defect that chaos.d/plants.py plants in the product.
# Level: long, timed
# Frugal
exec "$(dirname "$0")/chaos" --plant all
