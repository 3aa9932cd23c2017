# The checks and waits of fixture.sh. A failed check fails the test, also in a subshell. If `section` is set, it precedes WHAT.
# shellcheck disable=SC2154 # fixture.sh sets dir and triarch

out='' status=''    # of the last `run`
exec {results}>&1   # a failure must be visible while output is redirected
exec {never}<> <(:) # has no writer but this shell

has_failed() { [ -e "$dir.failed" ]; }
show_state() { :; } # a test defines it to print more at its first failure

ok() { printf 'ok      %-62s %s\n' "${section:+$section: }$1" "${2:-}"; } # WHAT [DETAIL]
bad() { # WHAT [DETAIL]
	printf 'FAILED  %s: %s\n' "${section:+$section: }$1" "${2:-}"
	has_failed || { tail -vn 8 "$dir"/*.log "$dir"/a?/log 2>/dev/null; show_state 2>&1; } | cut -c -300 | sed 's/^/        /'
	touch "$dir.failed"
} >&"$results"
fatal() { bad "$@"; exit 1; }

pause() { read -rt "$1" -u "$never" || :; } # SECONDS: starts no process

# Polls until the command succeeds. An expensive command gets longer pauses, which leave the processor to the programs under test.
wait_for() { # SECONDS COMMAND...
	local wait_begin poll_begin poll_end poll_cs # the command sees these names
	read -r wait_begin _ </proc/uptime
	until read -r poll_begin _ </proc/uptime && "${@:2}"; do
		read -r poll_end _ </proc/uptime
		((${poll_end/./} - ${wait_begin/./} < $1 * 100)) || return 1
		poll_cs=$((${poll_end/./} - ${poll_begin/./} + 4))
		printf -v poll_cs %02d $((poll_cs < 30 ? poll_cs : 30))
		pause "0.$poll_cs"
	done
}

# ---- commands

# Runs a command without a subshell, so that it can set variables.
capture() { # VARIABLE COMMAND...
	local capture_file=/run/output.$BASHPID.${#FUNCNAME[@]}
	"${@:2}" >"$capture_file" 2>&1
	set -- "$1" $?
	printf -v "$1" %s "$(<"$capture_file")"
	return "$2"
}

run() { # COMMAND...: sets out and status
	capture out "$@"
	status=$?
	return $status
}
must() { run "$@" || fatal "$*" "status $status: $(tail -n 20 <<<"$out")"; } # COMMAND...: a step of the setup

invoke() { # ARGUMENT...: runs triarch, and adds the line "status N" to out
	run "$triarch" "$@"
	out+=$'\n'"status $status"
}

json() { python3 -c "import json, sys; s = json.load(sys.stdin); print($1)"; } # EXPRESSION over s, the document on standard input
json_of() { "${@:2}" -o json | json "$1"; }                                    # EXPRESSION COMMAND...

# ---- conditions

exited() { [ "$status" = "$1" ] && grep -Eq -- "${2:-}" <<<"$out"; } # STATUS [REGEX]: of the last `run`
says() { run "${@:2}"; [[ $out =~ $1 ]]; }                           # REGEX COMMAND...: matches the whole output
prints_line() { run "${@:2}"; grep -Eq -- "$1" <<<"$out"; }          # REGEX COMMAND...
prints() { out=$("${@:2}"); [ "$out" = "$1" ]; }                     # TEXT COMMAND...
omits() { run "${@:2}" && ! grep -Eq -- "$1" <<<"$out"; }            # REGEX COMMAND...: it succeeds, and no line matches

# ---- checks

# Checks that each pattern matches a line of $out. A pattern after "!" must match none.
expect() { # WHAT REGEX...
	local pattern
	for pattern in "${@:2}"; do
		if [[ $pattern = !* ]]; then ! grep -Eq -- "${pattern#!}" <<<"$out"; else grep -Eq -- "$pattern" <<<"$out"; fi ||
			{ bad "$1" "wanted $pattern, got: $out"; return 1; }
	done
	ok "$1"
}
is() { out=$2; expect "$1" "^$3\$"; } # WHAT VALUE REGEX

check() { check_within 0 "$@"; }                  # WHAT COMMAND...
eventually() { check_within 180 "$@" || exit 1; } # WHAT COMMAND...: later steps depend on it
check_within() { # SECONDS WHAT COMMAND...
	local printed
	wait_for "$1" capture printed "${@:3}" && ok "$2" && return
	bad "$2" "wanted ${*:3}, got: ${printed:-$out${status:+ (status $status)}}"
	return 1
}
