# The fixture of all network tests: private namespaces, background programs, checks (checks.sh), configuration files (config.sh)
# and etcd (etcd.sh). A test sources it, or a library that builds on it, and then calls `needs` and `isolate`.
# shellcheck disable=SC2034 # the tests use the variables
set -u
PATH=/usr/sbin:/usr/bin:/sbin:/bin:$PATH # a python3 wrapped by a version manager takes ten times as long to start
export LC_ALL=C.UTF-8
BUILD=$(realpath "${BUILD:-build/release}")
triarch=$(realpath "${TRIARCH:-$BUILD/triarch}")
here=$(realpath "$(dirname "$0")")
dir=${FIXTURE_DIR:-}
declare -A pid=()
. "$(dirname "${BASH_SOURCE[0]}")/checks.sh"
. "$(dirname "${BASH_SOURCE[0]}")/config.sh"
. "$(dirname "${BASH_SOURCE[0]}")/etcd.sh"

is_case() { [ "${TEST_CASE:-}" = "$1" ]; } # NAME: see tests/catalog

needs() { # TOOL...: and root
	local tool
	[ "$(id -u)" = 0 ] || { echo "skipped: needs root"; exit 77; }
	for tool; do command -v "$tool" >/dev/null || { echo "skipped: needs $tool"; exit 77; }; done
}

# Runs the test again as PID 1 of new namespaces, so that its processes, mounts and interfaces disappear when it exits. There it
# has an empty /run, no network, and the empty directory $dir, which KEEP=1 preserves. Downloads must come before this call.
isolate() { # "$@"
	if [ -n "$dir" ]; then
		# shellcheck disable=SC2046 # a list of names
		unset FIXTURE_DIR $(compgen -e | grep -i '_proxy$')
		mount -t tmpfs run /run && ip link set lo up || exit 1
		return
	fi
	dir=$(mktemp -d "/tmp/triarch-$(basename "$0" .sh)-XXXXXX") && chmod 755 "$dir" || exit 1
	FIXTURE_DIR=$dir setpriv --pdeathsig KILL unshare --net --uts --pid --kill-child --mount-proc "$0" "$@" &
	# unshare forwards no signal, and PID 1 ignores SIGTERM unless it has a trap.
	trap 'pkill -P $!; sleep 1; pkill -KILL -P $!; touch "$dir.failed"' HUP INT TERM
	while wait $!; status=$?; kill -0 $! 2>/dev/null; do :; done
	! has_failed || status=1
	rm -f "$dir.failed"
	if [ -n "${KEEP:-}" ]; then echo "kept $dir"; else rm -rf "$dir"; fi
	exit "$status"
}

# Runs "$0 PART" for all parts at the same time, each in its own namespaces, and prints their output in order.
side_by_side() { # PART...
	local part
	for part; do
		# shellcheck disable=SC2086 # a part may have several words
		"$0" $part >"$dir/$part.out" 2>&1 &
		pid[$part]=$!
	done
	for part; do
		wait "${pid[$part]}" || touch "$dir.failed"
		cat "$dir/$part.out"
	done
}

# Debian's AppArmor profile lets the installed chronyd read no configuration outside /etc.
use_own_chronyd() {
	must install -D -t "$dir/sbin" "$(command -v chronyd)"
	PATH=$dir/sbin:$PATH
}

# Makes changes to /etc private to the test.
overlay_etc() {
	mkdir -p /run/etc/{upper,work}
	must mount -t overlay -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work etc /etc
}

# Creates a directory with its own file system. Daily snapshots need free space that the host's disk may not have.
mkdir_tmpfs() { # DIRECTORY
	must mkdir -p "$1"
	must mount -t tmpfs -o size=2g,mode=755 disk "$1"
}

add_interface() { # NAME ADDRESS...
	local address
	must ip link add "$1" up type veth peer name "$1-peer"
	must ip link set "$1-peer" up
	for address in "${@:2}"; do must ip address add "$address" dev "$1"; done
}

# ---- programs. If `on_host` is set, they run on that host of hosts.sh.

at_host() { ${on_host:+ip netns exec "h$on_host"} "$@"; }

# Starts a program in the background, with its output in $dir/NAME.log.
spawn() { # NAME COMMAND...
	${on_host:+ip netns exec "h$on_host"} "${@:2}" >>"$dir/$1.log" 2>&1 &
	pid[$1]=$!
}

# Sends $signal, by default KILL, to those of the programs that run, and waits for them.
stop() { # NAME...
	local name
	for name; do
		[ -z "${pid[$name]:-}" ] || { kill "-${signal:-KILL}" "${pid[$name]}" && wait "${pid[$name]}"; } 2>/dev/null
		pid[$name]=
	done
}

start_units() { # see units.c
	mkdir "$dir/units"
	spawn units "$BUILD/tests/units" "$dir/units"
	must wait_for 60 test -S "$dir/units/bus"
	export DBUS_SYSTEM_BUS_ADDRESS=unix:path=$dir/units/bus
}

# Holds an flock until `unlock_file`, although the programs that start meanwhile inherit the file.
lock_file() { exec {locked_fd}<"$1" && must flock --wait 60 "$locked_fd"; } # FILE
unlock_file() { flock --unlock "$locked_fd" && exec {locked_fd}<&-; }

listens() { [ -n "$(at_host ss -Hltn src "$1")" ]; } # [ADDRESS]:PORT
await_port() { wait_for 300 listens "$1" || fatal "nothing listens at $1"; } # [ADDRESS]:PORT
await_runtime() { must wait_for 120 "$BUILD/tests/cristatus" "$1"; } # SOCKET
