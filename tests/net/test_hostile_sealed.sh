#!/bin/bash
# The sealed transport against a host that is no member: three agents from a configuration file alone, a client that
# asks the virtual address each millisecond, and a stranger on the same bridge that overhears everything and sends from
# any address. Whatever it sends, the address does not move, is not silent for longer than an interval, and journal
# and memory stay small. A line for each attack.
#
# usage: test_hostile_sealed.sh [ATTACK...]    (default: one of each kind; the full case has all, with longer floods; names as in hostile_sealed.d/main.py)
#
# TEST_SEED  of the orders and bytes that are random (1)
# Level: ci, exclusive
# Case full: long, exclusive
. "$(dirname "$0")/fixture.sh"
. "$here/../stall.sh"
needs ip nsenter python3
isolate "$@"
mkdir /run/netns /run/test
[ $# -gt 0 ] || is_case full || set -- vrrp_forms vrrp_255_once cut flipped fields replay_later flood_forged arp_once
stalls_begin /run/stalls || exit 1
STALLS=$stalls DIRECTORY=/run/test python3 -B "$here/hostile_sealed.d/main.py" "$@"
