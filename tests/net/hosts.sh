# Sourced: hosts on one bridge, each a network namespace.
#
# Namespace 0 is the bridge. Host I has eth0 with 10.77.0.I/24, fd77::I/64 and fe80::I. The caller gets one directory, $dir.
# Needs BUILD (build/release): the directory of the programs. While the hosts are there, whether the machine stood still
# is watched (tests/stall.sh): `judged`, `stalled`.

export LC_ALL=C.UTF-8 # what tools say is looked at
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin # the machine's own: a user's python3 may be a slow script
BUILD=${BUILD:-build/release}
. "$(dirname "${BASH_SOURCE[0]}")/../stall.sh"

needs() { # TOOL...: and root
	local tool
	[ "$(id -u)" = 0 ] || { echo "skipped: needs root"; exit 77; }
	for tool; do command -v $tool >/dev/null || { echo "skipped: needs $tool"; exit 77; }; done
}
# Names of namespaces, mounts and processes stay this process's own, whatever becomes of it: its processes end with it, and
# none of their numbers is ever another's.
own_namespaces() { # "$@": run again, in namespaces of its own for mounts and processes
	local status
	[ -n "${HOSTS_OWN:-}" ] && { mkdir -p /run/netns && mount -t tmpfs hosts /run/netns; return; }
	HOSTS_OWN=1 setpriv --pdeathsig KILL unshare -m --propagation private --pid --fork --kill-child --mount-proc "$0" "$@" &
	trap 'kill $(</proc/$!/task/$!/children) 2>/dev/null' HUP INT TERM # unshare passes none on
	until wait $!; status=$?; ! kill -0 $! 2>/dev/null; do :; done
	exit $status
}
# Parts of a test beside one another, "$0 PART" for each, in namespaces of its own below ours. What they say comes in order.
side_by_side() { # PART...
	local part i=0 status=0 said running=()
	said=$(mktemp -d /tmp/triarch-net-XXXXXX)
	for part; do
		HOSTS_OWN= "$0" $part >"$said/$part" 2>&1 &
		running+=($!)
	done
	for part; do
		wait ${running[i++]} || status=1
		cat "$said/$part"
	done
	rm -rf "$said"
	return $status
}

in_ns() { local i=$1; shift; ip netns exec h$i "$@"; }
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
	dir=$(mktemp -d /tmp/triarch-net-XXXXXX) && chmod 755 "$dir" || return 1
	stalls_begin "$dir/stalls" || return 1
	for i in 0 $hosts; do ip netns add h$i && ip -n h$i link set lo up || return 1; done
	ip -n h0 link add br0 type bridge mcast_snooping 0 && ip -n h0 link set br0 addrgenmode none up || return 1
	for i in $hosts; do plug $i || return 1; done
}
remove_hosts() {
	local i children
	# Without arguments, bash 5.2's `wait` may wait for a process substitution that ended long ago, for as long as any other child
	# is alive. This shell is PID 1, so the orphans of the killed processes become such children.
	read -ra children </proc/$BASHPID/task/$BASHPID/children
	[ ${#children[@]} = 0 ] || { kill -KILL ${children[@]}; wait ${children[@]}; } 2>/dev/null
	for i in 0 $hosts; do ip netns pids h$i 2>/dev/null | xargs -r kill -KILL 2>/dev/null; ip netns del h$i 2>/dev/null; done
	[ -n "${KEEP:-}" ] || rm -rf "$dir"
}

now() { # milliseconds of CLOCK_MONOTONIC, as the kernel lists its timers: without a process
	local ns
	{ read -r; read -r; read -r _ _ ns _; } </proc/timer_list
	printf '%d.%03d\n' $((ns / 1000000)) $((ns / 1000 % 1000))
}
since() { awk -v a="$1" -v b="$(now)" 'BEGIN { printf "%.0f", b - a }'; }
median() { printf '%s\n' "$@" | sort -n | sed -n "$((($# + 1) / 2))p"; }
between() { awk -v a="${1:-?}" -v b="${2:-?}" 'BEGIN { if (a b ~ /[?]/) print "?"; else printf "%.1f", b - a }'; } # FROM TO
below() { awk -v a="$1" -v b="$2" 'BEGIN { n = "^-?[0-9.]+$"; exit !(a ~ n && b ~ n && a + 0 < b + 0) }'; } # A B, numbers
exec {never}<> <(:) # nothing ever comes here
pause() { read -rt $1 -u $never || :; } # SECONDS, without a process
# Looks less and less often, for looking costs processes: what is measured has the observer's time stamp.
wait_for() { # SECONDS COMMAND...; by a clock that nobody sets
	local begin now eighth
	read -r begin _ </proc/uptime
	until "${@:2}"; do
		read -r now _ </proc/uptime
		now=$((${now/./} - ${begin/./}))
		[ $now -lt $((${1%%.*} * 100)) ] || return 1
		eighth=$((now / 8 < 1 ? 1 : now / 8 > 20 ? 20 : now / 8))
		pause $(printf 0.%02d $eighth)
	done
}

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
