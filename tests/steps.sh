# Sourced by tests/run: how the tests of each step are built and run. tests/run decides when.
# shellcheck disable=SC2154 # jobs and results are set by tests/run and tests/report.sh

priority=() # the prefix of commands that only compute: empty, or "${idle[@]}"

# Calls run_STEP with the NAME, and with the test's full name in `test`. Returns 0 if the test has passed, and 77 if it was skipped.
run_test() { # STEP/NAME[-CASE]
	local test=$1 group name
	local -x TEST_CASE
	IFS=/- read -r group name TEST_CASE <<<"$test"
	"run_$group" "$name"
}

is_full() { [ "$TEST_CASE" = full ]; }

# --- builds and downloads

configure() { # PRESET
	local options=() compiler
	compiler=$(packaging/toolchain cc) || return
	is_debian12 || [ "$TRIARCH_STRICT" != 0 ] || options=(-DCMAKE_COMPILE_WARNING_AS_ERROR=OFF) # another compiler has other warnings
	CC=$compiler cmake --preset "$1" "${options[@]}" && return
	echo "The tests need Ninja, cmocka, and the packages in docs/getting-started/installation.md#build-for-one-distribution."
	return 1
}

build() { # PRESET [TARGET...]
	local quiet=(--quiet)
	packaging/toolchain cmake >/dev/null || return
	[ -f "build/$1/build.ninja" ] || configure "$1" || return
	ninja --quiet --version &>/dev/null || quiet=() # before Ninja 1.11
	"${priority[@]}" cmake --build "build/$1" ${2:+--target "${@:2}"} -- "${quiet[@]}"
}

build_release() {
	local target=all
	! wants_only '^(unit/|net/demo )' || target=triarch
	build release $target || return
	! wants '^lab/' || (cd build/release && rm -f ./*.deb && cpack -G DEB)
}

# Prints the CMake targets of the selected tests.
targets_of() { # REGEX
	selected "$1" | sed -E 's/-.*//; s#.*/(fast|release)$#unit-programs#; s|^style/.*|triarch|; s|^fuzz/|fuzz_|; s|.*/|test_|' | sort -u
}

build_unit_programs() {
	local targets
	mapfile -t targets < <(targets_of '^(asan/|fuzz/|style/(c|tidy))')
	[ ${#targets[@]} = 0 ] || step "build asan" one build/asan build asan triarch "${targets[@]}" || return
	mapfile -t targets < <(targets_of '^unit/')
	[ ${#targets[@]} = 0 ] || step "build unit" one build/unit build release "${targets[@]}"
}

wants_download() {
	local test
	! wants '^lab/' || return 0
	for test in $(selected '^net/'); do
		! net_test_uses "$test" lab/programs || return 0
	done
	return 1
}

# Prints the arguments of tests/lab/programs for the selected tests.
selected_programs() {
	echo 1.33
	! wants '^lab/.* (ci|long) ' || printf '%s\n' 1.32 helm
	! wants '^net/.* (ci|long) ' || tests/lab/programs --minors
}

# A network namespace cannot reach a mirror, so the programs must be in the cache before a test starts.
download() {
	local name tree
	! wants '^lab/' || tests/lab/tree &
	tree=$!
	for name in $(selected_programs); do tests/lab/programs "$name" || return; done
	wait $tree
}

# Prepares what later scenarios would otherwise wait for. If this fails, they try again and report it.
prefetch() {
	! wants '^(lab/lifecycle|net/drain|net/releases) ' || tests/lab/released latest
	! wants '^lab/(vm_|any_bundle)' || tests/lab/tree-vm
} >"$TRIARCH_LOG/prefetch.log" 2>&1

# --- unit, asan

# Prints a line as in tests/catalog for each unit test. The levels run most of them together, under the name "fast".
single_units() {
	basename -s .c -a tests/unit/*/test_*.c | sed -E 's|^test_(.*)|unit/\1 default untimed\nasan/\1 ci untimed|' | grep -v '^asan/memory '
}

# Prints a test's own output, without the lines that CTest puts around it.
ctest_output() { sed '1,/^---/d; /^<end of output>/,$d' "$1"; } # LOG

# Runs CTest, and gives each of its tests a result and a log.
units() { # PRESET NAME
	local group=${test%/*} suffix=${TEST_CASE:+-$TEST_CASE} log=$TRIARCH_LOG/$test.ctest.log begin=$SECONDS
	local which=(--tests-regex "^test_$2\$") status name outcome seconds passed=0
	[ "$2" != fast ] || which=(--label-exclude slow)
	[ "$2" != release ] || which=(--tests-regex '^test_memory$|_purity$|^compare$') # those that a sanitized build lacks
	mkdir -p "$TRIARCH_LOG/$group"
	env --unset={{http,https,all}_proxy,{HTTP,HTTPS,ALL}_PROXY} \
		ctest --test-dir "build/$1" -j "$jobs" --no-tests=error "${which[@]}" >"$log" 2>&1 </dev/null
	status=$?
	awk -v dir="$TRIARCH_LOG/$group" -v suffix="$suffix" '
		/^[0-9]+\/[0-9]+ Testing: / { close(out); out = $3; sub(/^test_/, "", out); out = dir "/" out suffix ".log" }
		out { print >out }' "build/$1/Testing/Temporary/LastTest.log"
	while read -r name seconds outcome; do
		case $outcome in
		Passed*) report 0 "$seconds" "$group/$name$suffix" ;;
		Skipped*) skip "$group/$name$suffix" "$(ctest_output "$TRIARCH_LOG/$group/$name$suffix.log")"; passed=77 ;;
		*) report 1 "$seconds" "$group/$name$suffix" ;;
		esac
	done < <(sed -nE 's/^ *[0-9]+\/[0-9]+ Test +#[0-9]+: (test_)?([^ ]+) [ .*]*(.*[^0-9])([0-9]+)\.[0-9]+ sec$/\2 \4 \3/p' "$log")
	report_driver $status $((SECONDS - begin)) "$test.ctest" "$group"
	return $((status ? 1 : passed))
}
run_unit() { units release "$1"; }
run_asan() { units asan "$1"; }

# --- sim

# Each seed selects a range of histories of its own.
run_sim() { # NAME
	local -A histories=([lease]=300000 [turn]=50000 [leaf]=50000 [key]=5000 [rotation]=2500 [loss]=10000 [leave]=15000 [usability]=3300 [decision]=2000 [roles]=3300)
	local -A divisors=([lease]=20 [turn]=50 [leaf]=50 [decision]=40 [leave]=20) # CI runs a tenth of the others
	local count=${histories[$1]:-0} first command=("build/release/tests/$1")
	is_full || count=$((count / ${divisors[$1]:-10}))
	first=$(((TEST_SEED - 1) % 5000 * count + 1))
	case $1 in
	*_mutants) ;;
	lease | turn) command=("build/release/tests/$1_sim" --seeds "$first-$((first + count - 1))") ;;
	*) command=("build/release/tests/$1_sim" "$first" "$count") ;;
	esac
	one "$test" "${priority[@]}" "${command[@]}"
}

# --- style

check_format() { git ls-files '*.c' '*.h' | "${priority[@]}" xargs -P "$jobs" -n 100 clang-format-22 --dry-run -Werror; }

# The analyzer's default of 225,000 nodes per function takes half an hour of processor time.
check_tidy() {
	local depth=(--extra-arg={-Xclang,-analyzer-config,-Xclang,max-nodes=1000})
	! is_full || depth=()
	git ls-files {agent,pki,vrrp,templates}/'*.c' |
		"${priority[@]}" xargs -P "$jobs" -n 10 clang-tidy-22 --quiet -p build/asan "${depth[@]}" 2>&1 |
		sed '/^[0-9]* warnings\? generated\.$/d; / Processing file /d'
}

run_style() { # NAME
	case $1 in
	format | tidy) one "$test" "check_$1" ;;
	layers | nodiscard) one "$test" "${priority[@]}" "tests/$1" ;;
	*) one "$test" "${priority[@]}" tests/lint "$1" ;;
	esac
}

# --- fuzz

# The timeout is in wall-clock time, and must hold at idle priority on a busy machine.
# A full run is limited by time, because the cost of an input grows with the parser and the corpus, and a shard must not.
fuzz() { # NAME
	local work=build/asan/$test budget=-max_total_time=60 status input
	is_full || budget=-runs=$(awk -v name="$1" '$1 == "*" || $1 == name { runs = $2 } END { print runs }' tests/fuzz/runs)
	rm -rf "$work" && mkdir -p "$work"
	"${priority[@]}" "build/asan/tests/fuzz_$1" -seed="$TEST_SEED" "$budget" -timeout=600 -rss_limit_mb=2048 -print_final_stats=1 \
		-artifact_prefix="$work/finding-" "$work" "tests/fuzz/corpus/$1"
	status=$?
	for input in "$work"/finding-*; do
		[ ! -f "$input" ] || { echo "$input, in gzip and base64:"; gzip -9n <"$input" | base64; }
	done
	[ $status = 0 ] # libFuzzer exits with 77 after a finding, which would count as skipped
}
run_fuzz() { one "$test" fuzz "$1"; }

# --- scripts

run_package() { one "$test" "${priority[@]}" "tests/package/test_$1.sh"; }
run_tools() { one "$test" "tests/tools/test_$1.sh"; }
run_lab() { one "$test" tests/lab/run "${test#*/}"; }

# GOGC=300 saves the API servers a tenth of their processor time.
run_net() { # NAME
	limit_s=900 one "$test" env GOGC=300 no_proxy='*' NO_PROXY='*' OPENSSL_CONF="$PWD/tests/openssl.cnf" "tests/net/test_$1.sh"
}

run_suites() { # a Debian release, arm64 or release
	case $1 in
	arm64) one "$test" tests/package/emulate arm64 ;;
	release) one "$test" tests/package/verify_release ;;
	*) one "$test" tests/package/suite "$1" ;;
	esac
}
