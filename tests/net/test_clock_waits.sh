#!/bin/bash
# What a wrong clock may delay or fail: `status --check`, renewals, restarts and rollouts. n1 has a real control plane. n2 and n3 are only agents,
# and their clocks are shifted, so that all files and programs of n1 have one time. The test plays the kubelets, the runtime and the timers.
# Level: long, untimed
# shellcheck disable=SC2016 # for the inner shell
. "$(dirname "$0")/master.sh"
needs chronyd setpriv
isolate "$@"
[ $# -gt 0 ] || { side_by_side monitoring renewal restart rollout agent_rollout; exit; }
cd "$dir" || exit 1
container=/run/systemd/units/invocation:pod-kube-scheduler.service
show_state() { "$triarch" status; }

only_clock='apiServer: {enabled: false}, etcd: {enabled: false}' checks='apiServer: {timeout: 20s, interval: 2s}, etcd: {timeout: 20s, interval: 2s}'
configure() { # I CHECKS
	master_config "n$1" "10.9.0.$1" 'address: 10.9.0.100/24, interface: eth0' 'kubernetesVersion: v1.33.4'
	printf '%s\n' 'stateDir: /run/triarch' 'nodeFailover: disabled' "health: {kubelet: {enabled: false}, $2}"
}
create_master() {
	configure 1 "$checks" >config.yaml
	must init_tree --skip-phases addon/coredns
	must sysctl net.ipv4.conf.all.arp_ignore=1
	must ip route add local 10.9.0.100 dev lo src 10.9.0.1 # n1 reaches its API server, whoever holds the VIP
}
set_clock() { python3 -c "import struct, sys; sys.stdout.buffer.write(struct.pack('q', $2 * 10**9))" 1<>"$1.shift"; } # HOST SECONDS
on() { # HOST COMMAND...: replaces the shell. ip mounts /etc/netns/HOST/* in /etc
	TRIARCH_CLOCK_SHIFT=$dir/$1.shift LD_PRELOAD=$BUILD/tests/clockshift.so exec ip netns exec "$1" sh -c 'mount -t tmpfs run /run && mkdir /run/triarch && exec "$@"' sh "${@:2}"
}
add_host() { # NAME NUMBER
	must mkdir -p "/etc/netns/$1"/{triarch,kubernetes}
	must ip netns add "$1"
	must ip link add link eth0-peer eth0 netns "$1" type macvlan mode bridge
	must ip -n "$1" -batch - <<<"link set lo up"$'\n'"link set eth0 up"$'\n'"address add 10.9.0.$2/24 dev eth0"
	set_clock "$1" 0
}
start_agents() { # COUNT
	local i
	[ "$1" = 1 ] || members_json 3 n 10.9.0. "$1" >/etc/triarch/members.json
	for i in $(seq 2 "$1"); do
		add_host "n$i" "$i"
		cp -a /etc/{triarch,kubernetes} "/etc/netns/n$i"
		configure "$i" "$only_clock" >"/etc/netns/n$i/triarch/config.yaml"
		spawn "n$i" on "n$i" "$triarch" agent
	done
	spawn n1 "$triarch" agent
	eventually "all masters are healthy" prints "$1" json_of 'sum(m.get("class") == "healthy" for m in s["members"])' "$triarch" status
}
play_kubelet() { # tests/lab/cri.py reports the link as the scheduler's container
	while sleep 1; do
		[ -L $container ] && [ -z "$(find /etc/kubernetes/manifests/kube-scheduler.yaml -newer $container)" ] && continue
		start_pod kube-scheduler "${patient[@]}"
		ln -sfn "id$SECONDS" $container
	done
}
start_control_plane() { # MASTERS
	local patient=(--leader-elect-lease-duration 10m --leader-elect-renew-deadline 5m)
	start_master
	must "$triarch" init phase upload-config all
	create '{apiVersion: v1, kind: Node, metadata: {name: n1, labels: {node-role.kubernetes.io/control-plane: ""}}, status: {conditions: [{type: Ready, status: "True"}]}}'
	spawn controllers kube-controller-manager --kubeconfig "$KUBECONFIG" --bind-address 127.0.0.1 --controllers namespace "${patient[@]}"
	mkdir -p /run/systemd/units /run/containerd /etc/triarch-lab bin && touch /etc/triarch-lab/images
	install /dev/stdin bin/systemctl <<<$'#!/bin/sh\nrm "/run/systemd/units/invocation:$2"'
	PATH=$dir/bin:$PATH spawn runtime "$BUILD/tests/standin-cri" /run/containerd/containerd.sock "$here/../lab/cri.py"
	spawn kubelet play_kubelet
	await_port :10257 && await_port :10259
	start_watch
	start_agents "$1"
}

gate() { run "${@:3}" "$triarch" status --check; exited "$1" "$2"; } # STATUS REGEX [COMMAND...]
as_worker() { (on w1 sh -c 'mount --bind w1/var/lib /var/lib && exec "$@"' sh "$@"); }
renew_lease() { # like the kubelet of w1, whose error is in the file
	while sleep 10; do
		kubectl -n kube-node-lease patch lease w1 -p "{\"spec\": {\"renewTime\": \"$(date -ud "$(<w1.error) seconds" +%FT%T.%6NZ)\"}}"
	done
}
monitoring() {
	local chronyd
	set_clock n1 0 && echo 45 >w1.error
	spawn chronyd python3 "$here/fakechronyd.py" n1.shift
	start_control_plane 1
	must "$BUILD/tests/simworkers" create "$dir" 2 # the Lease of w2 stays years old
	add_host w1 11
	cp w1/etc/kubernetes/kubelet.conf /etc/netns/w1/kubernetes
	spawn lease renew_lease
	mkdir /run/triarch-dns && spawn dns "$triarch" upkeep dns
	use_own_chronyd
	for chronyd in 'no chronyd' 'no source'; do
		[ "$chronyd" = 'no chronyd' ] || { spawn w1 ip netns exec w1 chronyd -x -d -u root "pidfile $dir/w1.pid" 'bindcmdaddress 127.0.0.1' 'bindcmdaddress /' &&
			must wait_for 60 says 'Not synchronised' ip netns exec w1 chronyc -h 127.0.0.1 tracking; }
		set_clock w1 0 && check "a correct worker passes, with $chronyd" gate 0 'It is Ready' as_worker
		set_clock w1 -45 && check "and so does one that is 45 s behind" gate 0 'It is Ready' as_worker
		set_clock w1 90 && check "90 s ahead: status 1" gate 1 'Its clock is 1.5 minutes ahead' as_worker
		check "without --check, the status is 0" as_worker "$triarch" status
	done
	eventually "the master passes" gate 0 healthy
	pause 70 # for the next listing of the Leases
	check "also beside a worker that is 45 s ahead, and an old Lease" gate 0 healthy
	echo 120 >w1.error
	eventually "120 s ahead: the master's status is 1" gate 1 'the clock of w1 is wrong'
	echo 0 >w1.error
	eventually "it passes after the correction" gate 0 healthy
}

stamp=/var/lib/triarch-clock/stamp
save_time() { setpriv --bounding-set -sys_time --inh-caps -sys_time "$triarch" upkeep clock; } # it cannot set the machine's clock
is_current() { cmp <(xargs <$stamp) /proc/sys/kernel/random/boot_id && [ -n "$(find $stamp -newer started)" ]; }
reboot() { echo earlier >$stamp && touch -d @1700000000 $stamp; }
last_known_time() {
	mkdir ${stamp%/*} && touch -d '1 second ago' started
	must save_time && touch -d @1700000000 $stamp
	must save_time && check "a later run of a boot saves the time" is_current
	reboot && echo partial >$stamp.new
	check "a leftover stamp.new is no obstacle" save_time
	check "the first run of a boot keeps the saved time" says '^1700000000$' stat -c %Y $stamp
	check "and removes the leftover" prints stamp ls -A ${stamp%/*}
	must save_time && check "the next run saves it again" is_current
	mkdir node && must env -i "$triarch" init --root "$dir/node" --config config.yaml --ignore-preflight-errors all
	mkdir node${stamp%/*} && touch node$stamp{,.new}
	check "reset succeeds beside a leftover" "$triarch" reset --root "$dir/node" --force
	check "and deletes the stamp" test ! -e node$stamp
}

certificate=/etc/kubernetes/pki/apiserver-kubelet-client.crt
age_certificate() { # to 300 of its 365 days
	: >index
	printf '%s\n' '[ca]' default_ca=d '[d]' database=index rand_serial=yes serial=serial new_certs_dir=. default_md=sha256 policy=p copy_extensions=copy '[p]' >ca.cnf
	must openssl x509 -x509toreq -in $certificate -signkey ${certificate%crt}key -copy_extensions copy -ext keyUsage,extendedKeyUsage -out request
	must openssl ca -batch -notext -config ca.cnf -preserveDN -cert "$pki/ca.crt" -keyfile "$pki/ca.key" -in request -out $certificate \
		-startdate "$(date -ud '300 days ago' +%Y%m%d%H%M%SZ)" -days 65
}
renews() { age_certificate && run "$triarch" certs renew "$@" && openssl x509 -noout -checkend $((364 * 86400)) -in $certificate; } # ARGUMENT...
renewal() {
	checks=$only_clock install_master
	set_clock n1 0
	start_agents 2
	spawn chronyd1 python3 "$here/fakechronyd.py" n1.shift
	set_clock n2 3600
	spawn chronyd2 ip netns exec n2 python3 "$here/fakechronyd.py" n2.shift -3600
	eventually "the chronyd of n2 reports its error" prints_line '^n2 .*degraded.*clock' "$triarch" status
	check "n1 renews manually" renews apiserver-kubelet-client
	check "and automatically" renews --due
	stop chronyd2
	eventually "without that chronyd, nothing decides" prints 3600 json_of 'round(s["members"][1]["clockOffsetSeconds"])' "$triarch" status
	age_certificate
	check "and n1 refuses" says 'refusing to sign certificates' "$triarch" certs renew --due
	check "unless the operator overrides that" renews --due --ignore-clock
	last_known_time
}

upkeep() { while :; do "$triarch" upkeep run; sleep 2; done; }
start_wrong_master() { # [SECONDS]
	local ahead=${1:-600}
	start_control_plane 3
	start_units
	set_clock n2 "-$ahead" && set_clock n3 "-$ahead"
	eventually "n1 is $ahead s ahead" prints "[0, -$ahead, -$ahead]" json_of '[round(m.get("clockOffsetSeconds", 0)) for m in s["members"]]' "$triarch" status
	from=$SECONDS
}
restart() {
	start_wrong_master
	readlink $container >/etc/triarch-lab/old
	touch -d '540 seconds ago' /etc/kubernetes/scheduler.conf # by the majority's clock, it is renewed in a minute
	spawn upkeep upkeep
	eventually "a renewed kubeconfig restarts the scheduler" prints_line 'scheduler of .*: begun' cat upkeep.log
	expect "after $((SECONDS - from)) s" 'clock is wrong'
	check "when the majority's clock agrees" test $((SECONDS - from)) -ge 59
	check_within 400 "the step completes" prints_line 'scheduler of .*: ending, healthy' cat upkeep.log
	check "after $((SECONDS - from)) s, with a new container" test "$(readlink $container)" != "$(</etc/triarch-lab/old)"
}
rollout() {
	start_wrong_master
	spawn upkeep upkeep
	"$triarch" config show | sed '/^kind: ClusterConfiguration/a scheduler: {extraArgs: [{name: v, value: "1"}]}' >change.yaml
	ask_master config apply -f change.yaml --yes --no-wait --settle 1s
	run timeout 900 "$triarch" rollout status --watch
	expect "a rollout completes after $((SECONDS - from)) s" 'generation 2 is (verified|current)' 'waits for at most 5 minutes'
	check "which includes the whole wait" test $((SECONDS - from)) -ge 300
}
restart_agent() { # as systemd would
	wait_for 300 grep -aq 'RestartUnit triarch-agent' units.log
	kill "${pid[n1]}"
	wait_for 20 gone "${pid[n1]}"
	exec "$triarch" agent
}
agent_rollout() {
	start_wrong_master 120
	touch units/agent
	spawn new_agent restart_agent
	spawn upkeep upkeep
	"$triarch" config show | sed -E 's/^( *maxOffset:) .*/\1 300ms/' >change.yaml
	ask_master config apply -f change.yaml --yes --no-wait --settle 1s
	run timeout 300 "$triarch" rollout status --watch
	expect "a rollout that restarts the agent completes after $((SECONDS - from)) s" 'generation 2 is (verified|current)'
	check "the agent was restarted" grep -aq 'RestartUnit triarch-agent' units.log
}

section=$1
"$1"
