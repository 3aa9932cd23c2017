# Sourced: hosts on one bridge, each a network namespace.
#
# Namespace 0 is the bridge. Host I has eth0 with 10.77.0.I/24, fd77::I/64 and fe80::I. While the hosts are there, whether the
# machine stood still is watched (tests/stall.sh): `judged`, `stalled`.

. "$(dirname "${BASH_SOURCE[0]}")/fixture.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../stall.sh"

in_ns() { local i=$1; shift; ip netns exec h$i "$@"; }
# Succeeds if the address answers host I. Nothing listens on the port, so the answer is a refusal.
reaches() { [[ $(in_ns $1 timeout ${3:-5} bash -c ": </dev/tcp/$2/1" 2>&1) = *refused* ]]; } # I ADDRESS [SECONDS]
plug() { # I
	ip -n h0 link add port$1 type veth peer name eth0 netns h$1 &&
		ip -n h0 link set port$1 master br0 up &&
		ip -n h$1 link set eth0 addrgenmode none && ip -n h$1 link set eth0 up &&
		ip -n h$1 addr add 10.77.0.$1/24 dev eth0 &&
		ip -n h$1 addr add fe80::$1/64 dev eth0 nodad && ip -n h$1 addr add fd77::$1/64 dev eth0 nodad
}
build_hosts() { # N
	local i
	hosts=$(seq 1 $1)
	stalls_begin "$dir/stalls" || exit 1
	for i in 0 $hosts; do ip netns add h$i && ip -n h$i link set lo up || exit 1; done
	ip -n h0 link add br0 type bridge mcast_snooping 0 && ip -n h0 link set br0 addrgenmode none up || exit 1
	for i in $hosts; do must plug $i; done
}

now() { # milliseconds of CLOCK_MONOTONIC, as the kernel lists its timers: without a process
	local ns
	{ read -r; read -r; read -r _ _ ns _; } </proc/timer_list
	printf '%d.%03d\n' $((ns / 1000000)) $((ns / 1000 % 1000))
}
now_ns() { local ms; ms=$(now); echo "${ms/./}000"; }
since() { awk -v a="$1" -v b="$(now)" 'BEGIN { printf "%.0f", b - a }'; }
median() { printf '%s\n' "$@" | sort -n | sed -n "$((($# + 1) / 2))p"; }
between() { awk -v a="${1:-?}" -v b="${2:-?}" 'BEGIN { if (a b ~ /[?]/) print "?"; else printf "%.1f", b - a }'; } # FROM TO
below() { awk -v a="$1" -v b="$2" 'BEGIN { n = "^-?[0-9.]+$"; exit !(a ~ n && b ~ n && a + 0 < b + 0) }'; } # A B, numbers

observe() { # ADDRESS I...
	rm -f "$dir/observer"
	python3 "$(dirname "${BASH_SOURCE[0]}")/observer.py" "$@" >"$dir/observer" 2>&1 &
	observer=$!
	wait_for 20 grep -qs ready "$dir/observer"
}
# Ends it; sets two: for how many ms two hosts had the address, empty if it had ended by itself.
observed() {
	kill -INT $observer
	wait $observer
	two=$(sed -n 's/^two //p' "$dir/observer")
}
