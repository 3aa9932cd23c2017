#!/bin/bash
# tests/layers accepts a correct tree, and reports each kind of violation.
# Level: ci, untimed
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/../package/lib.sh"

# Checks a tree in which FILE includes HEADER. Further folders are listed last. All paths are below agent/.
check() { # STATUS MESSAGE FILE HEADER [FOLDER...]
	local tree status=0
	tree=$(mktemp -d -p "$dir")
	mkdir -p "$tree/agent/${3%/*}"
	echo "#include \"agent/$4\"" >"$tree/agent/$3"
	printf 'triarch_library(agent/%s)\n' base/tls setup/join "${@:5}" >"$tree/CMakeLists.txt"
	"$top/tests/layers" "$tree" >"$dir/output" || status=$?
	is "$2" "$1 1" "$status $(grep -cF "$2" "$dir/output")"
}
check 0 "use only what is above them" setup/join/a.c base/tls/a.h lifecycle/features/pool cli
check 1 "tls/ may not use agent/setup/join/a.h" base/tls/a.c setup/join/a.h
check 1 "priv.h is private" setup/join/a.c base/tls/priv.h
check 1 "reset/ is not listed" setup/reset/a.c base/tls/a.h
check 1 "repeats the name of its folder" setup/join/join_a.c base/tls/a.h
check 1 "bundle/ must be listed before the group setup" setup/join/a.c base/tls/a.h machine/bundle
check 1 "misc/a/ is not in one of the groups" setup/join/a.c base/tls/a.h misc/a
check 1 "a/b/c/ must be one or two levels" setup/join/a.c base/tls/a.h lifecycle/a/b/c
check 1 "lifecycle/ must be one or two levels" setup/join/a.c base/tls/a.h lifecycle
exit "$failed"
