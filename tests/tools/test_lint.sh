#!/bin/bash
# tests/lint fails on a finding in a new file of each language, and skips the same file when it is exempt.
# Level: ci, untimed
# shellcheck disable=SC2016 # the samples are shell code
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/../package/lib.sh"

mkdir -p "$dir"/{.ci,tests/new,build/asan}
cp "$top"/{.clang-tidy,.shellcheckrc,.flake8} "$dir"
cp "$top/tests/lint" "$dir/tests"
cd "$dir"
printf '[{"directory": "%s", "file": "agent/main.c", "command": "clang -I%s -c agent/main.c"}]\n' "$dir" "$dir" >build/asan/compile_commands.json

lint() { # LANGUAGE [EXEMPT...]: prints the exit status; the output is in ./output
	local status=0
	printf '%s\n' tests/lint "${@:2}" >tests/lint-exempt
	tests/lint "$1" >output 2>&1 || status=$?
	echo $status
}

# Writes standard input to FILE, which must be rejected with FINDING unless it is exempt.
rejects() { # LANGUAGE FILE FINDING
	cat >"$2"
	is "$2 fails" 1 "$(lint "$1")"
	holds "$2: $3 is reported" grep -q "$3" output
	is "$2 is skipped when it is exempt" 0 "$(lint "$1" "$2")"
	rm "$2"
}

printf '#include "tests/new/good.h"\nint main(void) { return ANSWER; }\n' >tests/new/good.c
echo '#define ANSWER 0' >tests/new/good.h
echo 'export greeting=hello' >tests/new/library.sh
printf '#!/bin/bash\n. "$(dirname "$0")/library.sh"\necho "$greeting"\n' >tests/new/good
echo "print('$(printf '%0140d' 0)')" >tests/new/good.py
for language in c shell python; do is "correct $language files pass" 0 "$(lint $language)"; done

rejects c tests/new/bad.c bugprone-macro-parentheses <<<'#define TWICE(x) x * 2'
rejects c tests/new/good.h bugprone-macro-parentheses <<<$'#define ANSWER 0\n#define TWICE(x) x * 2'
rejects shell tests/new/bad.sh SC2086 <<<'rm $1'
rejects shell tests/new/script SC2086 <<<$'#!/usr/bin/env bash\nrm $1'
rejects shell .ci/script SC3010 <<<$'#!/bin/sh\n[[ -n $1 ]]'
TEST_CASE=full rejects shell tests/new/typo.sh SC2154 <<<$'. "$(dirname "$0")/library.sh"\necho "$greeting $unknown"'
rejects python tests/new/bad.py F401 <<<'import os'
rejects python tests/new/program F821 <<<$'#!/usr/bin/env python3\nprint(unknown)'
exit "$failed"
