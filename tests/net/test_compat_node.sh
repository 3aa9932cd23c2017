#!/bin/bash
# Uses of 0.6.0 on a master, with that release and with the current one: work beside a stopped agent, a package change during a
# maintenance, and the files kubelet.key.saved-N and zz-forwarding.conf. etcd, the API servers, the agents and the timers are real.
# No kubelet runs. systemd is a stand-in, so the test starts the services itself.
# Level: long, untimed
# shellcheck disable=SC2016 # in patterns and commands
. "$(dirname "$0")/api_host.sh"
needs dpkg-deb /usr/lib/systemd/systemd-sysctl
released=$("$here/../lab/released" 7e4660d3) || exit # 0.6.0
isolate "$@"
[ $# -gt 0 ] || { side_by_side three_masters two_masters kubelet_key; exit; }
cd "$dir" || exit 1
must dpkg-deb -x "$released" previous
declare -A program=([0.6.0]=$dir/previous/usr/bin/triarch [current]=$triarch)
leaving='is shutting down, or its agent has just stopped'

# The words that run a command on a master, with its files at their usual places. The master's number comes next.
enter=(sh -c 'exec ip netns exec "h$1" unshare --uts sh -c "hostname n$1; $0" "$PWD/a$@"' \
	'for d in etc/kubernetes etc/triarch etc/sysctl.d var/lib run; do mount --bind "$0/$d" "/$d" || exit; done; exec "$@"')
on() { "${enter[@]}" "$1" timeout 400 "$dir/a$1/triarch" "${@:2}"; }      # I ARGUMENT...
start() { spawn "$1" "${enter[@]}" "$2" "$dir/a$2/triarch" "${@:3}"; }    # NAME I ARGUMENT...
session() { spawn "$1" "${enter[@]}" 1 setsid sh -c '"$0" maintenance begin && echo begun && exec sleep 900' "$dir/a1/triarch"; } # NAME
logged() { prints_line "$2" cat "$1.log"; }                               # NAME REGEX
lock() { on_host=1 etcd_pki=a1$pki/etcd etcd_ctl get /triarch/upkeep/turn --print-value-only; }
apply() { printf -- '---\n%s\n' "${1//$'\t'/ }" >object.yaml && must wait_for 300 "${enter[@]}" 1 kubectl apply --validate=false -f object.yaml; } # YAML
is_free() { prints_line '"node": *""' lock; }
is_healthy() { prints_line "^n$1 .* healthy " on "${2:-$1}" status; } # I [OBSERVER]
init_tree() { must at_host env -i "${program[$1]}" init --root "$dir/a$2" --config "n$2.yaml" --ignore-preflight-errors all; } # RELEASE I
write_config() { # I
	master_config "n$1" "10.77.0.$1" 'address: 10.77.0.100/24, interface: eth0' 'kubernetesVersion: v1.33.4'
	printf '%s\n' 'stateDir: /run/triarch' 'health: {clock: {enabled: false}, kubelet: {enabled: false}}'
} >"n$1.yaml"

install_package() { # I RELEASE: restarts the agent, but not triarch-upkeep.service
	signal=TERM stop "agent$1"
	ln -sf "${program[$2]}" "a$1/triarch"
	start "agent$1" "$1" agent
}

halt_agent() { # I OBSERVER...: they notice that after 3 s
	local observer
	signal=TERM stop "agent$1"
	for observer in "${@:2}"; do must wait_for 60 prints_line "^n$1 .* unreachable" on "$observer" status; done
}

start_pod() { # I NAME [OPTION...]: on a busy machine, an API server can exit while it starts
	local command
	mapfile -t command < <(sed -n '/- command:/,/^    [a-z]/s/^    - //p' "a$1/etc/kubernetes/manifests/$2.yaml")
	spawn "$2$1" "${enter[@]}" "$1" sh -c 'until "$@"; do sleep 1; done' sh "${command[@]}" "${@:3}"
}

start_cluster() { # RELEASE...: of each master
	local i
	build_hosts $#
	overlay_etc
	start_units
	mkdir -p /etc/{kubernetes,triarch,sysctl.d}
	for i in $hosts; do
		mkdir_tmpfs "a$i"
		mkdir -p "a$i"/run/{triarch{,-watch},systemd}
		ln -s "$dir/units/bus" "a$i/run/systemd/private"
		[ "$i" = 1 ] || (cd a1 && cp -p --parents etc/kubernetes/pki/{{,etcd/,front-proxy-}ca.*,sa.*} etc/triarch/vip.key "../a$i")
		write_config "$i"
		on_host=$i init_tree 0.6.0 "$i"
		members_json $# n 10.77.0. $# >"a$i/etc/triarch/members.json"
		rm "a$i"/etc/kubernetes/manifests/kube-{controller-manager,scheduler}.yaml
		# shellcheck disable=SC2086 # a list
		start_pod "$i" etcd "$(initial_cluster n https://10.77.0. $hosts)"
	done
	for i in $hosts; do
		start_pod "$i" kube-apiserver
		install_package "$i" "${!i}"
	done
	apply '{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: admins},
		roleRef: {kind: ClusterRole, name: cluster-admin}, subjects: [{kind: Group, name: "kubeadm:cluster-admins"}]}'
	for i in $hosts; do
		apply "{apiVersion: v1, kind: Node, metadata: {name: n$i}}"
		must wait_for 300 is_healthy "$i" 1
	done
}

paste_remedy() { # I RELEASE VALUE_AFTER_A_BOOT
	local file=a$1/etc/sysctl.d/zz-forwarding.conf remedy ending keys=(net.ipv4.{ip_forward,ip_default_ttl})
	must rm -r "a$1"/{var/lib/triarch/host,etc/sysctl.d/99-triarch.conf} # as on an adopted node
	must in_ns "$1" sysctl "${keys[0]}=0"
	start watch "$1" upkeep watch
	wait_for 120 prints_line "Run on n$1: sysctl -w net.ipv4.ip_forward" on "$1" status || fatal "no remedy" "$out"
	remedy=$(sed -n "s/^ *Run on n$1: \(.*ip_forward\)/\1/p" <<<"$out")
	stop watch
	for ending in '\n' ''; do
		section="$2, own zz-forwarding.conf that ends with '$ending'"
		printf '%s = 77%b' "${keys[1]}" "$ending" >"$file"
		must "${enter[@]}" "$1" sh -c "$remedy"
		check "the remedy works" prints 1 in_ns "$1" sysctl -n "${keys[0]}"
		must in_ns "$1" sysctl "${keys[0]}=0" "${keys[1]}=64"
		must "${enter[@]}" "$1" /usr/lib/systemd/systemd-sysctl "${keys[@]/#/--prefix=}"
		check "a boot sets the own value, and forwarding to $3" prints "$3"$'\n77' in_ns "$1" sysctl -n "${keys[@]}"
	done
}

three_masters() {
	local stopped
	start_cluster current 0.6.0 0.6.0
	section="three masters, one agent stopped"
	stopped=$SECONDS
	halt_agent 3 1 2
	start begin1 1 maintenance begin
	start begin2 2 maintenance begin
	eventually "current: begin waits for that agent" logged begin1 'VIP would lose its majority'
	eventually "0.6.0: so does its begin" logged begin2 'VIP would lose its majority'
	signal=TERM stop begin1 begin2
	start defragment 1 maintenance defragment
	eventually "current: a defragmentation waits" logged defragment "n3 $leaving"
	must on 2 maintenance defragment
	check "0.6.0: it does not ($((SECONDS - stopped)) s)" test $((SECONDS - stopped)) -lt 300
	start upkeep2 2 upkeep run
	paste_remedy 1 current 1
	paste_remedy 2 0.6.0 0
	section="three masters, one agent stopped"
	check_within 600 "current: the defragmentation ends by itself" logged defragment 'the next master can start'
	check "but not before the limit ($((SECONDS - stopped)) s)" test $((SECONDS - stopped)) -ge 318
}

change_package() { # RELEASE: during the maintenance of n1
	start "upkeep-$1" 1 upkeep run
	must wait_for 120 logged "upkeep-$1" 'maintenance is in progress'
	install_package 1 "$1"
	eventually "status shows the maintenance" prints_line '^Control plane is under maintenance' on 1 status
	eventually "so does maintenance status" prints_line 'maintenance is in progress on this master' on 1 maintenance status
}
end_maintenance() { # LOCK
	local began=$SECONDS
	check "the lock is the same" prints "$1" lock
	check "end succeeds" on 1 maintenance end
	check_within 600 "and releases the lock" is_free
	eventually "the master is healthy ($((SECONDS - began)) s)" omits 'maintenance|standby' on 1 status
}

two_masters() {
	local first began
	start_cluster 0.6.0 0.6.0
	section="two masters, one agent stopped"
	halt_agent 2 1
	began=$SECONDS
	session playbook
	eventually "0.6.0: begin succeeds" logged playbook ^begun
	check "when it gives up on the VIP ($((SECONDS - began)) s)" logged playbook 'continuing without moving CoreDNS'
	install_package 2 current
	first=$(lock)

	section="upgrade in a maintenance"
	change_package current
	run "${enter[@]}" 1 setsid -w timeout 15 "$dir/a1/triarch" maintenance begin
	check "another tool's begin still waits" exited 124 'an older release has begun maintenance'
	stop playbook
	end_maintenance "$first"

	section="two masters, one agent restarts"
	halt_agent 2 1
	session cron
	eventually "current: begin waits" logged cron "n2 $leaving"
	install_package 2 0.6.0
	check_within 120 "until the agent is back" logged cron ^begun
	first=$(lock)

	section="downgrade in a maintenance"
	change_package 0.6.0
	run "${enter[@]}" 1 timeout 15 "$dir/a1/triarch" maintenance begin
	check "a repeated begin waits, as always in 0.6.0" exited 124 'maintenance is in progress'
	end_maintenance "$first"
}

kubelet_key() {
	local release key=a1/var/lib/kubelet/pki/kubelet.key own=a1/etc/sysctl.d/zz-forwarding.conf
	add_interface eth0 10.77.0.1/24
	write_config 1
	must openssl genpkey -algorithm ed25519 -out complete.key
	for release in 0.6.0 current; do
		section="$release, empty kubelet.crt"
		mkdir a1
		init_tree 0.6.0 1
		cp complete.key $key
		: >${key%key}crt
		echo mine | tee $key.saved-1 >$own
		init_tree $release 1
		check "a repeated init removes the pair" test ! -e $key -a ! -e ${key%key}crt
		if [ $release = current ]; then
			check "and saves the key under the next number" cmp complete.key $key.saved-2
			check "for root only" prints 600 stat -c %a $key.saved-2
		fi
		init_tree 0.6.0 1
		expect "0.6.0's init then has nothing to repair" '!incomplete'
		must "${program[$release]}" reset --force --root "$dir/a1"
		[ $release = 0.6.0 ] || expect "reset names the saved keys" 'kept .*kubelet.key.saved-. and 1 more'
		check "init and reset keep the operator's files" prints $'mine\nmine' cat $key.saved-1 $own
		[ $release = current ] || check "reset leaves no private key" prints '' grep -rl 'PRIVATE KEY' a1
		mv a1 "after-$release"
	done
}

"$1"
