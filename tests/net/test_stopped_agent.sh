#!/bin/bash
# Maintenance beside a stopped agent, and an agent that restarts during a maintenance. Also the files kubelet.key.saved-N and
# zz-forwarding.conf. etcd, the API servers, the agents and the timers are real.
# Level: long, untimed
# shellcheck disable=SC2016 # in patterns and commands
. "$(dirname "$0")/running_masters.sh"
needs /usr/lib/systemd/systemd-sysctl
isolate "$@"
[ $# -gt 0 ] || { side_by_side three_masters two_masters kubelet_key; exit; }
cd "$dir" || exit 1
leaving='is shutting down, or its agent has just stopped'

session() { spawn "$1" "${enter[@]}" 1 setsid sh -c '"$0" maintenance begin && echo begun && exec sleep 900' "$dir/a1/triarch"; } # NAME
lock() { on_host=1 etcd_pki=a1$pki/etcd etcd_ctl get /triarch/upkeep/turn --print-value-only; }
is_free() { prints_line '"node": *""' lock; }

halt_agent() { # I OBSERVER...: they notice that after 3 s
	local observer
	signal=TERM stop "agent$1"
	for observer in "${@:2}"; do must wait_for 60 prints_line "^n$1 .* unreachable" on "$observer" status; done
}

# They do not run, so the masters would not be fit for maintenance.
drop_components() { rm a?/etc/kubernetes/manifests/kube-{controller-manager,scheduler}.yaml; }

paste_remedy() { # I
	local file=a$1/etc/sysctl.d/zz-forwarding.conf remedy ending keys=(net.ipv4.{ip_forward,ip_default_ttl})
	must rm -r "a$1"/{var/lib/triarch/host,etc/sysctl.d/99-triarch.conf} # as on an adopted node
	must in_ns "$1" sysctl "${keys[0]}=0"
	start watch "$1" upkeep watch
	wait_for 120 prints_line "Run on n$1: sysctl -w net.ipv4.ip_forward" on "$1" status || fatal "no remedy" "$out"
	remedy=$(sed -n "s/^ *Run on n$1: \(.*ip_forward\)/\1/p" <<<"$out")
	stop watch
	for ending in '\n' ''; do
		section="own zz-forwarding.conf that ends with '$ending'"
		printf '%s = 77%b' "${keys[1]}" "$ending" >"$file"
		must "${enter[@]}" "$1" sh -c "$remedy"
		check "the remedy works" prints 1 in_ns "$1" sysctl -n "${keys[0]}"
		must in_ns "$1" sysctl "${keys[0]}=0" "${keys[1]}=64"
		must "${enter[@]}" "$1" /usr/lib/systemd/systemd-sysctl "${keys[@]/#/--prefix=}"
		check "a boot sets the own value, and forwarding" prints $'1\n77' in_ns "$1" sysctl -n "${keys[@]}"
	done
}

three_masters() {
	local stopped
	prepare=drop_components start_cluster "$triarch"{,,}
	section="three masters, one agent stopped"
	stopped=$SECONDS
	halt_agent 3 1 2
	start begin1 1 maintenance begin
	eventually "begin waits for that agent" logged begin1 'VIP would lose its majority'
	signal=TERM stop begin1
	start defragment 1 maintenance defragment
	eventually "a defragmentation waits" logged defragment "n3 $leaving"
	paste_remedy 1
	section="three masters, one agent stopped"
	check_within 600 "the defragmentation ends by itself" logged defragment 'the next master can start'
	check "but not before the limit ($((SECONDS - stopped)) s)" test $((SECONDS - stopped)) -ge 318
}

two_masters() {
	local first began
	prepare=drop_components start_cluster "$triarch"{,}
	section="two masters, one agent restarts"
	halt_agent 2 1
	session cron
	eventually "begin waits" logged cron "n2 $leaving"
	install_package 2 "$triarch"
	check_within 120 "until the agent is back" logged cron ^begun
	first=$(lock)

	section="a new package in a maintenance"
	start upkeep 1 upkeep run
	must wait_for 120 logged upkeep 'maintenance is in progress'
	install_package 1 "$triarch"
	eventually "status shows the maintenance" prints_line '^Control plane is under maintenance' on 1 status
	eventually "so does maintenance status" prints_line 'maintenance is in progress on this master' on 1 maintenance status
	run "${enter[@]}" 1 setsid -w timeout 15 "$dir/a1/triarch" maintenance begin
	check "another tool's begin still waits" exited 124 'has begun maintenance on this master'
	stop cron
	began=$SECONDS
	check "the lock is the same" prints "$first" lock
	check "end succeeds" on 1 maintenance end
	check_within 600 "and releases the lock" is_free
	eventually "the master is healthy ($((SECONDS - began)) s)" omits 'maintenance|standby' on 1 status
}

kubelet_key() {
	local key=a1/var/lib/kubelet/pki/kubelet.key own=a1/etc/sysctl.d/zz-forwarding.conf
	add_interface eth0 10.77.0.1/24
	write_config 1
	must openssl genpkey -algorithm ed25519 -out complete.key
	section="empty kubelet.crt"
	mkdir a1
	init_tree "$triarch" 1
	cp complete.key $key
	: >${key%key}crt
	echo mine | tee $key.saved-1 >$own
	init_tree "$triarch" 1
	check "a repeated init removes the pair" test ! -e $key -a ! -e ${key%key}crt
	check "and saves the key under the next number" cmp complete.key $key.saved-2
	check "for root only" prints 600 stat -c %a $key.saved-2
	init_tree "$triarch" 1
	expect "the next init has nothing to repair" '!incomplete'
	must "$triarch" reset --force --root "$dir/a1"
	expect "reset names the saved keys" 'kept .*kubelet.key.saved-. and 1 more'
	check "init and reset keep the operator's files" prints $'mine\nmine' cat $key.saved-1 $own
}

"$1"
