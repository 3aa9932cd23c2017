#!/bin/bash
# The results that tests/run prints and its exit status: for scripts, for CTest's tests, and for a fuzzer's finding.
# Level: ci, untimed
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/../package/lib.sh"

cd "$dir"

# Runs CODE with the functions of tests/run, and prints the last line of the summary and the exit status.
outcome() { # CODE
	local status=0
	rm -rf log
	mkdir log
	touch log/{results,timings}
	TRIARCH_LOG=log TRIARCH_STRICT=${strict:-0} TEST_SEED=1 jobs=1 \
		bash -uc ". '$top/tests/report.sh'; . '$top/tests/steps.sh'; $1; summary echo note" >output 2>&1 || status=$?
	echo "$(tail -n 1 output): $status"
}

is "passed" "2 passed, 0 failed, 0 skipped: 0" "$(outcome 'one a true; one b true')"
is "failed in the background" "1 passed, 1 failed, 0 skipped: 1" "$(outcome 'one a ls missing & one b true; wait')"
holds "the failed test's log is shown" grep -q "cannot access 'missing'" output
holds "and its end again after the list" grep -q "^    | .*cannot access 'missing'" output
is "a check that failed early" "0 passed, 1 failed, 0 skipped: 1" "$(outcome 'one a sh -c "echo cause; echo FAILED: check; seq 100; exit 1"')"
is "is shown at the end, with its cause" "    | cause,    | FAILED: check" "$(tail -n 3 output | head -n 2 | paste -sd,)"
outcome 'one a sh -c "echo \"[  FAILED  ] test_a\"; seq 100; exit 1"' >/dev/null
holds "so is a failed case of cmocka" grep -qxF '    | [  FAILED  ] test_a' output
is "a test that hangs" "0 passed, 1 failed, 0 skipped: 1" "$(outcome 'limit_s=1 one a sleep 100')"
is "skipped" "0 passed, 0 failed, 1 skipped: 0" "$(outcome 'one a sh -c "exit 77"')"
is "skipped in CI" "0 passed, 0 failed, 1 skipped: 1" "$(strict=1 outcome 'one a sh -c "exit 77"')"
# shellcheck disable=SC2016
is "idle priority keeps the exit status" "0 passed, 1 failed, 0 skipped: 1" "$(outcome 'one a "${idle[@]}" sh -c "chrt -p \$\$; exit 1"')"
holds "and sets the policy" grep -q SCHED_IDLE output

mkdir -p build/{asan/tests,release} tests/fuzz
cat >build/asan/CTestTestfile.cmake <<'END'
add_test(test_good echo " 2 SKIPPED TEST(S)")
add_test(test_with_a_name_that_is_longer_than_the_others_2 true)
add_test(test_bad sh -c "echo the reason; exit 1")
add_test(test_crash sh -c "kill -SEGV $$")
add_test(test_missing ./missing)
add_test(test_skip sh -c "echo needs root; exit 77")
set_tests_properties(test_skip PROPERTIES SKIP_RETURN_CODE 77)
END
is "each of CTest's tests is counted" "2 passed, 3 failed, 1 skipped: 1" "$(outcome 'run_test asan/fast')"
holds "and has its own log" grep -qx "the reason" log/asan/bad.log
is "a skipped one shows its reason" "    | needs root" "$(grep -A 1 'SKIPPED.*asan/skip' output | tail -n 1)"
holds "skipped cases are counted" grep -q '^Single cases skipped.*: 2 in asan/good$' output
is "a build without tests fails" "0 passed, 1 failed, 0 skipped: 1" "$(outcome 'run_test unit/fast')"

echo '* 100' >tests/fuzz/runs
printf '#!/bin/sh\nexit 77\n' | install /dev/stdin build/asan/tests/fuzz_x
is "libFuzzer's status 77 is a failure" "0 passed, 1 failed, 0 skipped: 1" "$(outcome 'run_test fuzz/x')"
# shellcheck disable=SC2016 # the script's argument
printf '#!/bin/sh\necho "$2"\n' | install /dev/stdin build/asan/tests/fuzz_x
is "a fuzz target gets a number of inputs" -runs=100 "$(outcome 'run_test fuzz/x' >/dev/null; cat log/fuzz/x.log)"
is "and its full case a time" -max_total_time=60 "$(outcome 'run_test fuzz/x-full' >/dev/null; cat log/fuzz/x-full.log)"

outcome ". '$top/tests/stall.sh'; stalled() { echo 20; }; third() { ((++n == 3)); }; n=0; one net/a judged third" >/dev/null
holds "repeated measurements are counted" grep -q 'stalled: 2, 2 in net/a$' output
exit "$failed"
