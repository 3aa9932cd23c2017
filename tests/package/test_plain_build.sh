#!/bin/bash
# A build without a preset has only the program, and survives a warning. The presets add the tests and -Werror.
# Level: ci, untimed
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/lib.sh"
cd "$top"

CC=$(packaging/toolchain cc) cmake -B "$dir" >/dev/null
holds "a plain build compiles the program" grep -q '"file": ".*/agent/main.c"' "$dir/compile_commands.json"
is "but no test" 0 "$(grep -cF "\"file\": \"$(pwd -P)/tests/" "$dir/compile_commands.json")"
is "and without -Werror" 0 "$(grep -c -- '-Werror ' "$dir/compile_commands.json")"
is "it does not look for cmocka" 0 "$(grep -c CMOCKA "$dir/CMakeCache.txt")"
for preset in dev release asan; do
	is "the preset $preset has both" 2 "$(cmake --preset $preset -N --log-level=VERBOSE | grep -cE 'TRIARCH_(TESTS|WERROR)="ON"')"
done
exit "$failed"
