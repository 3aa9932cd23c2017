# Sourced by tests/run: what each step runs. tests/run decides when.
# shellcheck disable=SC2154 # jobs and results are set by tests/run and tests/report.sh

priority=() # the prefix of commands that only compute: empty, or "${idle[@]}"

names_in() { # DIRECTORY: the NAME of each test_NAME.sh
	basename -s .sh -a "tests/$1"/test_*.sh | sed 's/^test_//'
}

configure() { [ -f "build/$1/build.ninja" ] || cmake --preset "$1"; }

build() { # PRESET [TARGET...]
	configure "$1" && "${priority[@]}" cmake --build "build/$1" ${2:+--target "${@:2}"} -- --quiet
}

# Network namespaces cannot reach a mirror, so the programs must be in the cache before such a test starts.
fetch_programs() {
	local minor
	for minor in $(tests/lab/programs --minors) helm; do tests/lab/programs "$minor" || return 1; done
}

# --- unit

# shellcheck disable=SC2034
slow_units='init_faults|config_fields|pki_rerun|pki_renew_killed|pki_rotation_killed|recover_faults' # not in --quick and unit/fast

# Runs CTest, and gives each of its tests a result and a log.
units() { # PRESET [CTEST-OPTION...]
	local log=$TRIARCH_LOG/unit-$1.log begin=$SECONDS status name outcome seconds
	mkdir -p "$TRIARCH_LOG/unit"
	ctest --test-dir "build/$1" -j "$jobs" --no-tests=error "${@:2}" >"$log" 2>&1 </dev/null
	status=$?
	awk -v dir="$TRIARCH_LOG/unit" '
		/^[0-9]+\/[0-9]+ Testing: / { close(out); out = $3; sub(/^test_/, "", out); out = dir "/" out ".log" }
		out { print >out }' "build/$1/Testing/Temporary/LastTest.log"
	while read -r name seconds outcome; do
		case $outcome in
		Passed*) report 0 "$seconds" "unit/$name" ;;
		Skipped*) report 77 "$seconds" "unit/$name" ;;
		*) report 1 "$seconds" "unit/$name" ;;
		esac
	done < <(sed -nE 's/^ *[0-9]+\/[0-9]+ Test +#[0-9]+: (test_)?([^ ]+) [ .*]*(.*[^0-9])([0-9]+)\.[0-9]+ sec$/\2 \4 \3/p' "$log")
	report_driver $status $((SECONDS - begin)) "unit-$1" unit
}
step_unit() { # [CTEST-OPTION...]
	units asan "$@"
	units release "$@"
}

# --- sim

simulations=(lease turn leaf key rotation loss)
mutants=(lease_mutants turn_mutants)

sim_one() { # NAME
	local count=5000 command=("build/release/tests/$1")
	[ -z "${TEST_LONG:-}" ] || count=200000
	[ "$1" != lease ] || count=$((${TEST_LONG:-0} ? 300000 : 30000))
	case $1 in
	lease | turn) command=("build/release/tests/$1_sim" --seeds "$TEST_SEED-$((TEST_SEED + count - 1))") ;;
	leaf) command=(build/release/tests/leaf_sim "$TEST_SEED" "$count") ;;
	key) command=(build/release/tests/key_sim "$TEST_SEED" "$((count / 10))") ;;
	rotation) command=(build/release/tests/rotation_sim "$TEST_SEED" "$((count / 20))") ;;
	loss) command=(build/release/tests/loss_sim "$TEST_SEED" "$((count / 5))") ;;
	esac
	one "sim/$1" "${priority[@]}" "${command[@]}"
}
step_sim() { each 1 sim_one "${simulations[@]}" ${TEST_LONG:+"${mutants[@]}"}; }

# --- style

style_checks=(format layers shell python c tidy)

check_format() { git ls-files '*.c' '*.h' | "${priority[@]}" xargs -P "$jobs" -n 100 clang-format --dry-run -Werror; }

# The analyzer's default of 225,000 nodes per function takes half an hour of processor time, so only --long uses it.
check_tidy() {
	local depth=(--extra-arg={-Xclang,-analyzer-config,-Xclang,max-nodes=10000})
	[ -z "${TEST_LONG:-}" ] || depth=()
	git ls-files {agent,pki,vrrp,templates}/'*.c' |
		"${priority[@]}" xargs -P "$jobs" -n 10 clang-tidy --quiet -p build/asan "${depth[@]}" 2>&1 | sed '/^[0-9]* warnings\? generated\.$/d'
}

style_one() { # NAME
	case $1 in
	format | tidy) one "style/$1" "check_$1" ;;
	layers) one style/layers "${priority[@]}" tests/layers ;;
	*) one "style/$1" "${priority[@]}" tests/lint "$1" ;;
	esac
}
step_style() { each 1 style_one "${style_checks[@]}"; }

# --- fuzz

# The timeout is in wall-clock time, and must hold at idle priority on a busy machine.
# A long run is limited by time, because the cost of an input grows with the parser and the corpus, and a shard must not.
fuzz() { # NAME
	local work=build/asan/fuzz/$1 budget=-max_total_time=200 status input
	[ -n "${TEST_LONG:-}" ] || budget=-runs=$(awk -v name="$1" '$1 == "*" || $1 == name { runs = $2 } END { print runs }' tests/fuzz/runs)
	rm -rf "$work" && mkdir -p "$work"
	"${priority[@]}" "build/asan/tests/fuzz_$1" -seed="$TEST_SEED" "$budget" -timeout=600 -rss_limit_mb=2048 -print_final_stats=1 \
		-artifact_prefix="$work/finding-" "$work" "tests/fuzz/corpus/$1"
	status=$?
	for input in "$work"/finding-*; do
		[ ! -f "$input" ] || { echo "$input, in gzip and base64:"; gzip -9n <"$input" | base64; }
	done
	[ $status = 0 ] # libFuzzer exits with 77 after a finding, which would count as skipped
}
fuzz_one() { one "fuzz/$1" fuzz "$1"; }
step_fuzz() { # [NAME...]
	local names=("$@")
	[ $# -gt 0 ] || mapfile -t names < <(basename -s .c -a tests/fuzz/fuzz_*.c)
	each "$jobs" fuzz_one "${names[@]#fuzz_}"
}

# --- package, tools, suites

package_one() { one "package/$1" "${priority[@]}" "tests/package/test_$1.sh"; }
step_package() {
	local names
	mapfile -t names < <(names_in package)
	each "$jobs" package_one "${names[@]}"
}

tools_one() { one "tools/$1" "tests/tools/test_$1.sh"; }
step_tools() {
	local names
	mapfile -t names < <(names_in tools)
	each 1 tools_one "${names[@]}"
}

suites=(bullseye trixie sid arm64 release)

# The unit tests run without their long cases, which are too slow under qemu.
suite_one() { # a Debian release, arm64 or release
	case $1 in
	arm64) one suites/arm64 env -u TEST_LONG tests/package/emulate arm64 ;;
	release) one suites/release tests/package/verify_release ;;
	*) one "suites/$1" tests/package/suite "$1" ;;
	esac
}
step_suites() { each 1 suite_one "${suites[@]}"; }

# --- net

# long: only --long runs them.
# floods: they take all cores, most at a real-time priority, which stalls any other test for seconds.
# strict: timed tests whose bounds hold only on an idle machine.
# timed: they use the hosts of hosts.sh or start an agent, and so depend on advertisement intervals of milliseconds.
net_group_of() { # NAME
	if [ -z "${TEST_LONG:-}" ] && grep -qx '# Runs only with TEST_LONG=1.' "tests/net/test_$1.sh"; then
		echo long
	elif [[ $1 = hostile_ip || $1 = hostile_sealed || $1 = false_verdicts ]]; then
		echo floods
	elif [[ $1 = agent_sealed || $1 = timeliness ]]; then
		echo strict
	elif grep -qE '/hosts\.sh|build_hosts|triarch" agent' "tests/net/test_$1.sh"; then
		echo timed
	else
		echo untimed
	fi
}

# Tells whether a test, or a file of tests/net that it names, calls tests/lab/programs.
uses_programs() { # NAME
	local files
	mapfile -t files < <(grep -oE '[a-z_]+\.(sh|py)' "tests/net/test_$1.sh")
	grep -qs lab/programs "tests/net/test_$1.sh" "${files[@]/#/tests/net/}"
}

# GOGC=300 saves the API servers a tenth of their processor time.
net_one() { # NAME
	limit_s=600 one "net/$1" env GOGC=300 no_proxy='*' NO_PROXY='*' OPENSSL_CONF="$PWD/tests/openssl.cnf" "tests/net/test_$1.sh"
}
# The timed tests mostly wait, and each has namespaces of its own, so two of them run at a time.
net_group() { # GROUP
	local name names=() at_once=1
	for name in $(names_in net); do
		[ "$(net_group_of "$name")" != "$1" ] || names+=("$name")
	done
	[[ $1 != timed && $1 != strict ]] || at_once=2
	each $at_once net_one "${names[@]}"
}
step_net() { one download fetch_programs; each 1 net_group untimed timed strict floods; }

# --- lab

# tests/lab/run prints a result line as each of its tests finishes.
step_lab() { # [ARGUMENT...]
	local log=$TRIARCH_LOG/lab.log begin=$SECONDS lab
	: >"$log"
	tests/lab/run "$@" >"$log" 2>&1 </dev/null &
	lab=$!
	tail -n +1 -s 1 --pid=$lab -f "$log" | grep --line-buffered -E '^(passed|FAILED|SKIPPED) .* lab/' | tee -a "$results"
	wait $lab
	report_driver $? $((SECONDS - begin)) lab lab
}

# --- bench

# Each row of the failover table is a benchmark of its own, because the whole table does not fit into a shard.
bench_names() {
	basename -a tests/bench/bench_* | sed 's/^bench_//; s/\..*//'
	tests/bench/failover --list | sed 's/^/failover-/; s/ .*//' || return
	tests/bench/outage --list | sed 's/^/outage-/' || return
	printf '%s\n' bootstrap bare images-500 gaps rollout rotation watches site-power site-clock site-move
}

bench_one() { # NAME[-ARGUMENT]
	local name argument program
	IFS=- read -r name argument <<<"$1"
	for program in "tests/bench/$name" "tests/bench/bench_$name.sh" "build/release/tests/bench_$name"; do
		[ ! -f "$program" ] || break
	done
	one "bench/$1" "$program" ${argument:+"$argument"}
}
step_bench() {
	local names
	mapfile -t names < <(bench_names)
	each 1 bench_one "${names[@]}"
}

# --- all steps

# Prints every test of --long as STEP/NAME. Steps that need the same builds are neighbors.
long_tests() {
	local step
	printf 'style/%s\n' "${style_checks[@]}"
	basename -s .c -a tests/fuzz/fuzz_*.c | sed 's|^fuzz_|fuzz/|'
	tr '|' '\n' <<<"fast|$slow_units" | sed 's|^|unit/|'
	printf 'sim/%s\n' "${simulations[@]}" "${mutants[@]}"
	for step in package tools net; do names_in $step | sed "s|^|$step/|"; done
	tests/lab/run --list | sed 's|^|lab/|' || return
	bench_names | sed 's|^|bench/|' || return
	printf 'suites/%s\n' "${suites[@]}"
}
