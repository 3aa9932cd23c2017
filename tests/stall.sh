# Sourced: how a test that judges by real time tells its subject's delay from that of the machine it runs on.
#
# A bound in real time stands only where real time is what is promised. What is measured then goes through `judged`: where
# it misses its bound and the machine itself stood still meanwhile, that is said, and it is measured again. Needs BUILD.

stalls= stall_watcher=

stalls_begin() { # LOG
	stalls=$1
	rm -f "$stalls"
	"${BUILD:-build/release}/tests/stall" "$stalls" &
	stall_watcher=$!
	disown
	until [ -s "$stalls" ]; do
		kill -0 $stall_watcher 2>/dev/null || { echo "no ${BUILD:-build/release}/tests/stall: build first" >&2; return 1; }
		sleep 0.01
	done
}
stalls_end() { [ -z "$stall_watcher" ] || kill $stall_watcher 2>/dev/null; }

# Milliseconds of CLOCK_MONOTONIC, without a process.
stall_now() { local up; read -r up _ </proc/uptime; echo "${up/./}0"; }

# Prints for how many ms at most the machine stood still since FROM; fails if it did not. With "busy" it counts, too, when
# a process without priority had to wait: for what is measured by such a process.
stalled() { # FROM_MS [busy]
	sleep 0.01 # who was late has to write it first
	awk -v from="$1" -v busy="${2:-}" '
		$2 >= from && ($3 == "machine" || busy != "") && $2 - $1 > longest { longest = $2 - $1 }
		END { if (!longest) exit 1; printf "%.0f\n", longest }' "$stalls"
}

# Prints for how many ms of a span processes without priority had to wait, in one piece or in many.
kept_waiting() { # FROM_MS TO_MS
	sleep 0.01 # as above
	sort -n "$stalls" | awk -v from="$1" -v to="$2" '
		NF == 3 {
			a = $1 + 0 < from + 0 ? from + 0 : $1 + 0
			b = $2 + 0 > to + 0 ? to + 0 : $2 + 0
			if (a < last) a = last
			if (b > a) { sum += b - a; last = b }
		}
		END { printf "%.0f\n", sum }'
}

# judged [busy] COMMAND...: it measures and judges. A miss counts unless the machine stood still meanwhile, for 20 ms or more: every
# bound has that much slack. The third miss always counts. tests/report.sh counts the repetitions by their message.
judged() {
	local busy= from ms try
	[ "$1" != busy ] || { busy=busy; shift; }
	for try in 1 2 3; do
		from=$(stall_now)
		"$@" && return
		[ $try -lt 3 ] && ms=$(stalled "$from" $busy) && [ "$ms" -ge 20 ] || return 1
		echo "        this machine stood still for $ms ms: measured again"
	done
}
