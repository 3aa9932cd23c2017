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
holds "it fortifies the C library's functions" grep -q -- '-D_FORTIFY_SOURCE=3 ' "$dir/compile_commands.json"
cmake -B "$dir" -DCMAKE_C_FLAGS=-Wp,-D_FORTIFY_SOURCE=2 >/dev/null
is "but keeps a distribution's level" -D_FORTIFY_SOURCE=2 "$(grep -o -- '-._FORTIFY_SOURCE[=0-9]*' "$dir/compile_commands.json" | sort -u)"
for preset in dev release asan; do
	is "the preset $preset has the tests and -Werror" 2 \
		"$(cmake --preset $preset -N --log-level=VERBOSE | grep -cE '(TRIARCH_TESTS|CMAKE_COMPILE_WARNING_AS_ERROR)="ON"')"
done
exit "$failed"
