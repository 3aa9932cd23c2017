#!/bin/bash
# The cleanup of hosts.sh ends although a test leaves an orphan behind, such as a browser.
# Level: ci, timed
set -u
# shellcheck source=tests/net/hosts.sh
. "$(dirname "$0")/hosts.sh"
needs ip
[ $# -gt 0 ] || exec timeout 120 "$0" inside
own_namespaces "$@"
trap remove_hosts EXIT
build_hosts 1 || exit 1
coproc { ip netns exec h1 sleep 1000; :; }
# Bash misses the exit of a process substitution only now and then.
for _ in {1..500}; do
	exec {first}<> <(:) {second}<> <(:)
	exec {first}>&- {second}>&-
done
