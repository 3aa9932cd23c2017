# Sourced by tests/run: runs tests, prints a line for each, and prints the summary.
# A test's output goes to $TRIARCH_LOG/NAME.log. Tests run concurrently in subshells, so results are collected in files.

results=$TRIARCH_LOG/results timings=$TRIARCH_LOG/timings

# A prefix for commands that may use only the processor time that nothing else wants. With sched_autogroup the kernel shares time
# between sessions and applies a process's policy only within its session, so the command gets a session of the lowest weight.
# shellcheck disable=SC2016,SC2034
idle=(setsid --wait sh -c '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec chrt --idle 0 "$@"' idle)

report() { # STATUS SECONDS NAME
	local word=passed
	case $1 in
	0) ;;
	77) word=SKIPPED ;;
	*) word=FAILED ;;
	esac
	printf '%-8s %5s s  %s\n' $word "$2" "$3" | tee -a "$results"
}

skip() { # NAME REASON
	mkdir -p "$TRIARCH_LOG/${1%/*}"
	echo "$2" >"$TRIARCH_LOG/$1.log"
	report 77 0 "$1"
}

# Reports a program that ran many tests, but only if its exit status is not explained by a failure of one of them.
report_driver() { # STATUS SECONDS NAME PREFIX
	[ "$1" = 0 ] || grep -q "^FAILED .* $4/" "$results" || report "$1" "$2" "$3"
}

# Runs one test and returns its status. A program is terminated after $limit_s or an hour, or when its caller is killed.
one() { # NAME COMMAND...
	local name=$1 log=$TRIARCH_LOG/$1.log begin=$SECONDS status
	shift
	[ "$(type -t "$1")" = function ] || set -- setpriv --pdeathsig TERM timeout --kill-after=30 "${limit_s:-3600}" "$@"
	mkdir -p "${log%/*}"
	"$@" >"$log" 2>&1 </dev/null
	status=$?
	report $status $((SECONDS - begin)) "$name"
	return $status
}

# Calls FUNCTION for each item, at most JOBS at a time.
each() ( # JOBS FUNCTION ITEM...
	most=$1 function=$2 running=0
	shift 2
	for item; do
		[ $running -lt "$most" ] || { wait -n; running=$((running - 1)); }
		kill -0 $$ 2>/dev/null || break # tests/run was killed
		"$function" "$item" &
		running=$((running + 1))
	done
	wait
)

# Announces a step, runs it, and records its start and duration.
step() { # NAME COMMAND...
	local begin=$SECONDS status
	echo "=== $1"
	"${@:2}"
	status=$?
	printf '%6d s %6d s  %s\n' $begin $((SECONDS - begin)) "$1" >>"$timings"
	return $status
}

count() { grep -c "^$1" "$results"; }

# Prints the first failed checks in a test's log, each with the lines before it. A test continues after a failed check, so the end
# of its log may show none. Without a failed check, the test has aborted, and the end of its log has the cause.
failed_checks() { # NAME
	{ grep -a -m 2 -B 5 --no-group-separator -E '^\[? *FAILED' "$TRIARCH_LOG/$1.log" || tail -n 6 "$TRIARCH_LOG/$1.log"; } | cut -c1-300 | sed 's/^/    | /'
}

# Prints how often `judged` (tests/stall.sh) has repeated a measurement in each test.
repetitions() {
	(cd "$TRIARCH_LOG" && grep -rac --include '*.log' 'stood still for .* measured again$') | awk -F '.log:' '
		$2 { total += $2; tests = tests ", " $2 " in " $1 }
		END { print "Measurements repeated because the machine stalled: " total + 0 tests }'
}

# Prints the unit programs in which cmocka has skipped single cases.
skipped_cases() {
	(cd "$TRIARCH_LOG" && grep -ra --include '*.log' -E '^ *[0-9]+ SKIPPED TEST' | sort) | awk -F '.log:' '
		{ tests = tests ", " $2 + 0 " in " $1 }
		END { if (NR) print "Single cases skipped for lack of a privilege, a tool or a kernel feature:" substr(tests, 2) }'
}

# Prints the timings, the output of COMMAND, the end of each failed test's log, and the counts. Returns 0 if the run passed.
# The failures come last, because CI systems often show only the end of the output.
summary() { # COMMAND...
	local name line passed failed skipped
	printf '\n=== summary\n   start duration  step\n'
	sort -sn "$timings"
	printf '%6d s %6d s  total\n' 0 $SECONDS
	repetitions
	skipped_cases
	"$@"
	while read -r _ _ _ name; do
		printf '\n--- failed: %s; the last 60 lines of %s\n' "$name" "build/log/$name.log"
		tail -n 60 "$TRIARCH_LOG/$name.log"
	done < <(grep '^FAILED' "$results")
	echo
	while IFS= read -r line; do
		printf '%s\n' "$line"
		failed_checks "${line##* }"
	done < <(grep -v '^passed' "$results")
	passed=$(count passed) failed=$(count FAILED) skipped=$(count SKIPPED)
	echo "$passed passed, $failed failed, $skipped skipped"
	[ "$failed" = 0 ] && { [ "$skipped" = 0 ] || [ "$TRIARCH_STRICT" = 0 ]; }
}

descendants() { # PID
	local child
	for child in $(pgrep -P "$1"); do
		echo "$child"
		descendants "$child"
	done
}

# Runs COMMAND, and terminates everything it started when this script is interrupted. Ctrl-C alone does not reach background
# jobs or other sessions.
interruptible() { # COMMAND...
	(trap '' INT; "$@") & # a subshell that died first would leave orphans
	local pid=$!
	# shellcheck disable=SC2064 # pid is local
	trap "kill $pid \$(descendants $pid) 2>/dev/null; exit 143" INT TERM HUP
	wait $pid
}
