#!/bin/bash
# Whatever hangs, advertisements leave in time: each health check in turn, and all at once, asks a service that
# accepts and never answers, does not even accept, answers byte by byte or without end; clients of the control
# socket and of the loopback pages stall in their requests; the key file is a FIFO; the disk that the list of
# members is written to stands still; nobody reads what the agent says on stderr. Another host sees the owner's
# advertisements: the longest gap between two of them, by the kernel's time of arrival, is under one and a half
# intervals, and the address stays where it is.
#
# usage: test_timeliness.sh [PART...]    (checks requests; default: both, beside one another)
#
# In the full case each check hangs alone, too
# Level: ci, exclusive
# Case full: long, exclusive
. "$(dirname "$0")/agents.sh"
needs openssl python3 tcpdump mkfs.ext4 fsfreeze
losetup -f >/dev/null 2>&1 || { echo "skipped: no loop device"; exit 77; }
isolate "$@"
[ $# = 1 ] || { side_by_side ${@:-checks requests}; exit; }
trap '! mountpoint -q "$dir/disk" || fsfreeze -u "$dir/disk" 2>/dev/null' EXIT # a process that waits for a frozen disk cannot be killed
build_hosts 3
observe 10.77.0.100 $hosts
interval=50 seconds=2 claim='udp[12] = 0x11' # type CLAIM of vrrp/protocol/seal.h
limit=$((interval * 3 / 2)) wanted=$((seconds * 1000 / interval))

make_key "$dir/vip.key"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$dir/ca.key" -out "$dir/ca.crt" -subj /CN=test -days 2 2>/dev/null
write_config() { # I [health]
	{
		printf '  advertisementInterval: %sms\n' $interval
		printf 'stateDir: %s\n' "$([ $1 = 1 ] && [ -d "$dir/disk" ] && echo "$dir/disk" || echo "$dir/a$1")"
		[ -z "${2:-}" ] || cat <<-END
			health:
			  apiServer: { endpoint: "https://10.77.0.$1:6443/livez", caFile: $dir/ca.crt }
			  etcd:
			  kubelet: { interval: 250ms }
			  clock: { interval: 250ms }
		END
	} | configure_default $1
}
disk() { # the owner's list is on a disk of its own
	truncate -s 16M "$dir/disk.img" && mkfs.ext4 -q "$dir/disk.img" && mkdir "$dir/disk" && mount -o loop "$dir/disk.img" "$dir/disk"
}

gap() { # sets gap: the longest between two advertisements of the owner, and counts them: as many as are due, or it took too long
	timeout $((seconds + 5)) ip netns exec h$watcher tcpdump -i eth0 -n -tt -l -c $wanted \
		"src host 10.77.0.$owner and udp port 7644 and $claim" 2>/dev/null >"$dir/seen"
	read -r count gap < <(awk '{ if (last && $1 - last > most) most = $1 - last; last = $1 } END { printf "%d %.1f\n", NR, most * 1000 }' "$dir/seen")
}
# The classes of all and the owner have been the same for a while: what follows is not the change itself.
state() { owners; for i in $hosts; do field $i 's["class"]'; done; }
steady() {
	local was
	was=$(state)
	pause 1
	one_owner && [ "$(state)" = "$was" ]
}
settle() { # sets owner, watcher, and what brings the address back where a machine that stood still has lost it
	back=settle
	wait_for 30 steady || bad steady "$(state)"
	owner=$(owners)
	owner=${owner%% *}
	watcher=$([ "$owner" = 2 ] && echo 3 || echo 2)
}
# The kernels tell whether the VIP has stayed. The agent cannot: stalled clients occupy its socket.
in_time() {
	local before
	owner_is $owner || $back
	before=$(wc -l <"$dir/observer")
	gap
	changes=$(($(wc -l <"$dir/observer") - before))
	[ "$count" = $wanted ] && below "$gap" $limit && owner_is $owner && [ $changes = 0 ] && kill -0 $observer
}
measure() { # WHAT: while something hangs
	judged in_time && ok "$1" "n$owner: longest gap $gap ms of $count advertisements" || bad "$1" "longest gap $gap ms of $count, owners: $(owners), changes of the VIP: $changes"
}

hung=()
hang_everywhere() { # HOW [PORT...]
	local i
	rm -f "$dir"/hang?
	for i in $hosts; do
		ip netns exec h$i "$here/timeliness.d/hang.py" "$@" >"$dir/hang$i" 2>&1 &
		hung+=($!)
	done
	for i in $hosts; do wait_for 20 grep -qs ready "$dir/hang$i" || bad "$1" "$(cat "$dir/hang$i")"; done
}
release() { { kill "${hung[@]}" && wait "${hung[@]}"; } 2>/dev/null; hung=(); }

part_checks() {
	local i how check
	for i in $hosts; do write_config $i health; start_agent $i; done
	settle
	measure "nothing hangs (and nothing is there to be checked)"
	for how in silent full drip endless; do
		hang_everywhere $how
		settle
		[ $how != silent ] || [ "$(field $owner '[c["last"] for c in s["checks"]][:2]')" = "['timeout', 'timeout']" ] ||
			bad "$how" "the checks do not time out: $(field $owner '[(c["name"], c["last"]) for c in s["checks"]]')"
		measure "apiServer, etcd, kubelet, chronyd: $how"
		release
	done
	is_case full || return 0
	for check in 6443:apiServer 2381:etcd 10248:kubelet 323:chronyd; do
		hang_everywhere silent ${check%:*}
		settle
		measure "${check#*:} alone: silent"
		release
	done
}

is_at() { owner_is $1 || { ctl $1 vip move n$1 && owner_is $1; } >/dev/null 2>&1; } # I: moved there if it is not
stays_at() { # I: a machine that stands still meanwhile loses it again
	is_at $1 && settle && [ "$owner" = $1 ]
}
move_to() { # I: what is measured is measured there
	wait_for 60 stays_at $1 || bad "the address is to be on n$1" "owners: $(owners)"
	back="move_to $1"
}
ask_first() { # WHAT SOCKET...: of the first host's agent, without end
	rm -f "$dir/hang1"
	ip netns exec h1 "$here/timeliness.d/hang.py" "$@" >"$dir/hang1" 2>&1 &
	hung+=($!)
	wait_for 20 grep -qs ready "$dir/hang1" || bad "$1" "$(cat "$dir/hang1")"
}
part_requests() {
	disk || { bad disk "cannot be made"; return; }
	for i in $hosts; do write_config $i; start_agent $i; done
	move_to 1
	ask_first clients "$dir/a1/agent.sock" 7645
	measure "200 clients of socket and pages stall"
	release
	mv "$dir/vip.key" "$dir/vip.key.away"
	mkfifo -m 640 "$dir/vip.key"
	ask_first reload "$dir/a1/agent.sock" 1000000
	measure "the key file is a FIFO, and is to be read again and again"
	release
	rm "$dir/vip.key"
	mv "$dir/vip.key.away" "$dir/vip.key"

	# --- the disk stands still while a newer list of members is to be written
	move_to 1
	before=$(field 1 's["vip"]["generation"]')
	[ -n "$before" ] || bad "frozen disk" "n1 does not answer before it"
	fsfreeze -f "$dir/disk"
	stop_agent 3
	echo 'membersGeneration: 2' >>"$dir/a3/config.yaml"
	start_agent 3
	second_has() { field_is 2 's["vip"]["generation"]' 2; }
	wait_for 20 second_has || bad "frozen disk" "the second node has generation $(field 2 's["vip"]["generation"]')"
	answers() { ctl 1 status >/dev/null 2>&1; }
	wait_for 10 answers
	generation=$(field 1 's["vip"]["generation"]')
	[ "$generation" = "$before" ] || bad "frozen disk" "generation $generation is in use, but cannot be on disk"
	# Two of three have the newer list, and the owner cannot: it gives way, and votes no more until its disk does.
	wait_for 15 owner_is_not 1 && ok "the owner's disk stands still, the others have a newer list" "the address went to n$(owners)" ||
		bad "frozen disk" "$(owners)"
	settle
	measure "meanwhile the new owner"
	wait_for 10 answers && ok "the one whose disk stands still answers" "generation $(field 1 's["vip"]["generation"]')" || bad "frozen disk" "no answer"
	fsfreeze -u "$dir/disk"
	has_new() { field_is 1 's["vip"]["generation"]' 2; }
	wait_for 15 has_new && ok "its disk goes on: it has the list" "generation 2" || bad "thawed disk" "$(field 1 's["vip"]')"

	# --- nobody reads stderr
	settle
	stop_agent $owner
	mkfifo "$dir/stuck"
	exec 9<>"$dir/stuck" # held open, never read
	ip netns exec h$owner "$triarch" agent --config "$dir/a$owner/config.yaml" 2>&9 &
	agent[$owner]=$!
	disown
	stuck=$owner
	wait_for 15 ctl $stuck status >/dev/null 2>&1
	move_to $stuck
	# The test fills the pipe itself: the agent would need a thousand reloads for it, however long they take on this machine.
	out=$(dd if=/dev/zero of="$dir/stuck" bs=4096 oflag=nonblock status=none 2>&1)
	[[ $out == *"Resource temporarily unavailable"* ]] || bad stderr "failed to fill the pipe: $out"
	# Each reload of changed keys is logged. The first ones come before the measurement, the others during it.
	"$here/timeliness.d/hang.py" reload "$dir/a$owner/agent.sock" 2 "$dir/vip.key" >/dev/null
	ask_first reload "$dir/a$owner/agent.sock" 1000000 "$dir/vip.key"
	measure "nobody reads stderr, and there is much to say"
	timeout 60 grep -aq 'dropped [0-9]* log entries' <&9 && ok "stderr is read again" "the agent reports the dropped entries" ||
		bad "stderr is read again" "the agent does not report dropped entries"
	release
	exec 9>&-
}

part_$1
