#!/bin/bash
# The shards of tests/run --long: the rules of the split, and that the workflow's shards run every test exactly once.
# Level: ci, untimed
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/../package/lib.sh"
cd "$top"

# ---- the split ----

cat >"$dir/durations" <<'END'
setup/*    0
build/*    300
lab/*      ~600  # a comment
lab/huge   2401
asan/a     1800
END
shard() { # K/N NAME...
	printf '%s\n' "${@:2}" | tests/shards "$dir/durations" "$1" 2>"$dir/error" | xargs
}
refused() { # PATTERN K/N NAME...
	local status=0
	shard "${@:2}" || status=$?
	holds "\"$2\" is refused: $(<"$dir/error")" grep -q "^3 .*$1" <<<"$status $(<"$dir/error")"
}

is "45 minutes fit" "lab/a lab/b lab/c lab/d" "$(shard 1/1 lab/{a,b,c,d})"
is "shards are balanced" "lab/d lab/e" "$(shard 2/2 lab/{a,b,d,e})"
is "no shard is empty" lab/e "$(shard 3/3 lab/{a,b,d,e})"
refused 'at least 2' 1/1 asan/a lab/a # only because of the two builds
refused 'at most 1' 1/2 lab/b
refused 'no shard can run lab/huge' 1/2 lab/{a,huge}
refused 'no duration for net/a' 1/1 net/a
for bad in 0/1 2/1 1/0 1 '' a/b -1/1 1/1/1; do
	refused 'not a valid shard' "$bad" lab/a
done

# ---- the workflow ----

# shellcheck disable=SC2016 # an expression of the workflow
holds "the workflow takes N from its matrix" grep -qF -- '--long --shard ${{ matrix.shard }}/${{ strategy.job-total }}' .github/workflows/tests.yaml
read -ra matrix < <(python3 -c 'import sys, yaml; print(*yaml.safe_load(sys.stdin)["jobs"]["long"]["strategy"]["matrix"]["shard"])' \
	<.github/workflows/tests.yaml)
tests/run --long --list >"$dir/all"
for number in "${matrix[@]}"; do
	tests/shards tests/durations "$number/${#matrix[@]}" <"$dir/all" | tee "$dir/last"
done >"$dir/shards"
is "its shards together are the whole list" "$(<"$dir/all")" "$(<"$dir/shards")"
is "no test is in two shards" "" "$(sort "$dir/shards" | uniq -d)"
is "tests/run lists the same shard" "$(<"$dir/last")" "$(tests/run --long --shard "$number/$number" --list)"
is "and refuses too few" 3 "$(tests/run --long --shard 1/1 --list || echo $?)"

# ---- the test files ----

files() {
	find tests -name 'test_*.sh' -not -path 'tests/unit/*' -o -name 'fuzz_*.c'
	find tests/sim -name '*_sim.c' -o -name '*_mutants.c'
}
steps() { sed -n 's/\${[^}]*}//; s|.*/steps" ||p' tests/lab/test_*.sh | xargs printf 'lab/%s\n'; }
is "every test file is in a shard, or is a step of a scenario" "" "$(files | sed -E 's|^tests/||; s#/(test|fuzz)_#/#; s/(_sim)?\.(c|sh)$//' |
	grep -vxFf <(steps | cut -d- -f1 - "$dir/shards"))"
is "the unit tests that \"fast\" leaves out are listed by name" \
	"$(ctest --test-dir "$BUILD" -N -L slow | sed -n 's|.*: test_|asan/|p' | sort)" "$(sed -n 's|^\(asan/.*\)-full$|\1|p' "$dir/all" | grep -v /fast | sort)"
is "each test of CI is a long test too, or its full case is" unit/release "$(tests/run --ci --list | grep -vxFf <(sed 's/-full$//' "$dir/all"))"
is "only timed tests repeat a measurement" "" "$(grep -lE '^[^#]*(\bjudged [a-z]| within [0-9]+ [a-z_]+$)' tests/{net,lab}/test_*.sh |
	xargs grep -LE '^# Level: .* (timed|exclusive)$')"
is "the table has no deleted test" "" "$(grep -Eo '^[^#* ]+ ' tests/durations | tr -d ' ' | grep -Ev '^(setup|build)/' | grep -vxFf "$dir/all")"
exit "$failed"
