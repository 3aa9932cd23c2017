#!/bin/bash
# The hand-over from keepalived to triarch's agent, as adopt does it, on three hosts in network namespaces: the files by `triarch adopt
# --root`, the processes by hand, for there is no systemd here. A client outside asks through the address all the time; the gaps are
# printed. The API servers are stand-ins. Cases: VRRP 2 and 3, multicast and unicast, the address as /24 and as /32, backups first
# (as the manual has it) and the active machine first; each in network namespaces of its own, beside the others.
#
# usage: test_adopt.sh [CASE...]    KEEP=1: keep the logs
# Level: ci, timed
. "$(dirname "$0")/agents.sh"
needs keepalived openssl python3
all="v2_password_prefix24 v2_prefix32 v2_password_unicast_active_first v3_unicast_prefix32 v3_active_first"
probe=$BUILD/tests/probe

isolate "$@"
vip=10.77.0.100
limit_ms=500 # a lost address costs three seconds and more; the rest is the host
waits=4      # seconds, more than any backup of keepalived's

show_state() { tail -n 12 "$dir"/[123]; }
fail() {
	bad "$case" "$*"
	return 1
}

# ---- a master of kubeadm's on each host, as files; its API server as a stand-in ----

make_tree() { # I: $dir/rI
	local i=$1 root=$dir/r$1 file
	mkdir -p "$root/etc/kubernetes/pki/etcd"
	[ $i = 1 ] || for file in ca.crt ca.key sa.key sa.pub front-proxy-ca.crt front-proxy-ca.key etcd/ca.crt etcd/ca.key; do
		cp -p "$dir/r1/etc/kubernetes/pki/$file" "$root/etc/kubernetes/pki/$file"
	done
	agent_config "$plain_secrets" 'kubeletServingCertificates: unmanaged' >"$dir/plain.yaml"
	"$triarch" init --root "$root" --config "$dir/plain.yaml" --vip $vip/24 --interface eth0 --node-name n$i --apiserver-advertise-address 10.77.0.$i \
		--ignore-preflight-errors all >"$dir/init$i" 2>&1 || { cat "$dir/init$i"; return 1; }
	python3 - "$root/etc/triarch/config.yaml" "$dir/kubeadm$i.yaml" <<'P'
import sys, yaml
docs = [d for d in yaml.safe_load_all(open(sys.argv[1])) if d["kind"] != "AgentConfiguration"]
for d in docs:
    d.get("nodeRegistration", {}).pop("ignorePreflightErrors", None)
yaml.safe_dump_all(docs, open(sys.argv[2], "w"))
P
	rm -rf "$root/etc/triarch" "$root/var/lib/triarch"
	mkdir -p "$root/etc/keepalived" "$dir/api$i"
	cat "$root/etc/kubernetes/pki/apiserver.crt" "$root/etc/kubernetes/pki/apiserver.key" >"$dir/api$i/server.pem"
}
copy_trees() { cp -a "$trees"/{r,api,kubeadm}[123]* "$dir/"; }
api_server() { # I
	ip netns exec h$1 python3 "$here/standin_https.py" 6443 "$dir/api$1" >/dev/null 2>"$dir/api$1/log" &
	disown
}

declare -A keepalived=()
write_keepalived() { # I
	local i=$1 j
	{
		printf 'global_defs {\n router_id n%s\n}\nvrrp_script api {\n script "/bin/true"\n weight 10\n}\n' $i
		printf 'vrrp_instance VI_1 {\n state BACKUP\n interface eth0\n virtual_router_id 51\n version %s\n' $vrrp
		printf ' priority %s\n advert_int 1\n' $((160 - 20 * i))
		[ -z "${password:-}" ] || printf ' authentication {\n  auth_type PASS\n  auth_pass %s\n }\n' "$password"
		if [ $unicast = 1 ]; then
			printf ' unicast_src_ip 10.77.0.%s\n unicast_peer {\n' $i
			for j in 1 2 3; do [ $j = $i ] || printf '  10.77.0.%s\n' $j; done
			printf ' }\n'
		fi
		printf ' virtual_ipaddress {\n  %s/%s\n }\n track_script {\n  api\n }\n}\n' $vip $prefix
	} >"$dir/r$i/etc/keepalived/keepalived.conf"
}
run_keepalived() { # I
	ip netns exec h$1 keepalived -nlPD -f "$dir/r$1/etc/keepalived/keepalived.conf" -p "$dir/k$1.pid" -r "$dir/kv$1.pid" >>"$dir/$1" 2>&1 &
	keepalived[$1]=$!
	disown
}
end_keepalived() { # I SIGNAL
	# Stopped first: the one for VRRP would resign when its parent dies.
	[ $2 = TERM ] || kill -STOP ${keepalived[$1]} $(cat "$dir/kv$1.pid")
	kill -$2 ${keepalived[$1]} $([ $2 = TERM ] || cat "$dir/kv$1.pid") 2>/dev/null
	wait_for 5 gone ${keepalived[$1]}
	rm -f "$dir/k$1.pid" "$dir/kv$1.pid"
}

# What adopt made, its paths turned to where the files are; the checks of what does not run here are off.
run_agent() { # I [--keep-address]
	local i=$1
	mkdir -p "$dir/a$i"
	python3 - "$dir/r$i/etc/triarch/config.yaml" "$dir/a$i" "$dir/r$i" <<'P'
import sys, yaml
docs = list(yaml.safe_load_all(open(sys.argv[1])))
for d in docs:
    if d["kind"] != "AgentConfiguration":
        continue
    h = d.setdefault("health", {})
    for check in ("etcd", "kubelet", "clock"):
        h[check] = {"enabled": False}
    for key, value in h["apiServer"].items():
        if key.endswith("File"):
            h["apiServer"][key] = sys.argv[3] + value
    h["apiServer"]["timeout"] = "3s"  # a machine that is busy is no fault here
    if "keyFile" in d["vip"]:
        d["vip"]["keyFile"] = sys.argv[3] + d["vip"]["keyFile"]
    d["socket"] = sys.argv[2] + "/agent.sock"
    d["stateDir"] = sys.argv[2]
    d["metrics"] = "127.0.0.1:7645"
yaml.safe_dump_all(docs, open(sys.argv[2] + "/config.yaml", "w"))
P
	ip netns exec h$i "$triarch" agent --config "$dir/a$i/config.yaml" ${2:-} 2>>"$dir/a$i/log" &
	agent[$i]=$!
	disown
}
state_is() { field_is $1 's["vips"][0]["state"]' $2; } # I STATE

adopt_files() { # I
	"$triarch" adopt --root "$dir/r$1" --kubeadm-config "$dir/kubeadm$1.yaml" --ignore-preflight-errors TimeSync >"$dir/adopt$1" 2>&1 ||
		{ cat "$dir/adopt$1"; fail "adopt --root on $1"; return 1; }
}
hand_over() { # I: what adopt does with the processes
	local i=$1 was=backup
	has_address $i $vip && was=active
	run_agent $i --keep-address
	wait_for 20 state_is $i $was || { fail "the agent of $i is not $was"; return 1; }
	if [ $was = active ]; then
		end_keepalived $i KILL
		[ $prefix = 32 ] || ip -n h$i addr del $vip/$prefix dev eth0 || { fail "keepalived's address was gone before"; return 1; }
	else
		end_keepalived $i TERM
	fi
}
mark() { from=$(now_ns); }
measure() { # TEXT LIMIT-MS: since the mark. What this machine kept processes waiting in the gap does not count, up to a second.
	local gap calm to since waited
	to=$(now_ns)
	wait_for 5 answered_since $to
	gap=$("$here/../lab/gap.py" "$dir/probe" $from $to 2>&1) || { fail "$1: $gap"; return 1; }
	read -r gap calm since <<<"$gap"
	waited=$(kept_waiting $since $(awk -v a=$since -v gap=$gap 'BEGIN { printf "%.1f", a + gap }'))
	[ $waited -lt 1000 ] || waited=1000
	if below "$gap" $(($2 + waited)); then ok "$case: $1" "longest time without an answer $gap ms, before it $calm ms, kept waiting $waited ms"; else fail "$1: $gap ms without an answer, before it $calm ms, kept waiting $waited ms"; fi
}
answered_since() { tail -n 2 "$dir/probe" | awk -v t="$1" '$1 > t { n = 1 } END { exit !n }'; } # NS

one_case() {
	local i step steps=('3 2' 1)
	case=$1 vrrp=${1#v} unicast=0 prefix=24
	vrrp=${vrrp%%_*}
	case $1 in *prefix32*) prefix=32 ;; esac
	case $1 in *unicast*) unicast=1 ;; esac
	case $1 in *active_first*) steps=(1 '2 3') ;; esac
	case $1 in *password_unicast*) password=42 ;; *password*) password='"hunter2 is long"' ;; esac
	build_hosts 4
	copy_trees || return 1
	for i in 1 2 3; do write_keepalived $i && api_server $i; done
	for i in 1 2 3; do run_keepalived $i; done
	for i in 1 2 3; do adopt_files $i || return 1; done
	wait_for 30 owner_is 1 $vip || { fail "keepalived: the address is at $(owners $vip)"; return 1; }
	ip netns exec h4 "$probe" $vip 6443 "$dir/r1/etc/kubernetes/pki/ca.crt" "$dir/probe" 50 >"$dir/probe.sum" 2>&1 &
	disown
	wait_for 10 test -s "$dir/probe" || { fail "the client has no connection"; return 1; }
	pause 1
	for step in "${steps[@]}"; do
		mark
		for i in $step; do hand_over $i || return 1; done
		pause $waits
		owner_is 1 $vip || fail "after $step: the address is at $(owners $vip)"
		measure "$([ "$step" = 1 ] && echo 'the active machine' || echo 'both backups') handed over" $limit_ms
	done
	[ $(field 1 's["vips"][0]["priority"]') = 150 ] || fail "priority $(field 1 's["vips"][0]["priority"]') where keepalived had 140 and 10 for its script"
	go_back
}

# As --undo does it: the agent names the others by priority 0, so the gap is their skew time.
go_back() {
	mark
	stop_agent 1
	run_keepalived 1
	wait_for 30 owner_is 1 $vip || { fail "undo: the address is at $(owners $vip)"; return 1; }
	pause 1
	measure "undo on the active machine" 3000
}

reports_difference() { # I
	wait_for 30 grep -qs '10.77.0.1 dropped: authentication type or password differs' "$dir/a$1/log" || fail "agent $1 does not report the difference"
}

# keepalived on host 1 has a password. The agent on host 2 has another one, and the agent on host 3 has none.
wrong_passwords() {
	local i password passwords=([1]=hunter21 hunter22 '') key
	case=passwords
	vrrp=2 unicast=0 prefix=32
	build_hosts 3 && copy_trees || { fail "failed to create the hosts"; return; }
	for i in 1 2 3; do password=${passwords[i]} && write_keepalived $i; done
	run_keepalived 1
	for i in 2 3; do api_server $i && adopt_files $i || return; done
	key=$dir/r2/etc/triarch/vrrp.key
	[ "$(stat -c %a "$key")" = 640 ] || fail "the password file has mode $(stat -c %a "$key")"
	mv "$key" "$dir/key"
	# One agent at a time: the log names only one sender of each kind of dropped packet.
	run_agent 3
	reports_difference 3
	stop_agent 3
	run_agent 2
	wait_for 30 grep -qs 'failed to read the VRRP password' "$dir/a2/log" && wait_for 30 state_is 2 initialize || fail "the router starts without its password"
	mv "$dir/key" "$key"
	reports_difference 2
	wait_for 30 grep -q 'invalid passwd' "$dir/1" || fail "keepalived does not reject the wrong password"
	ctl 2 status -o json >"$dir/status" || fail "status fails"
	! grep -rE 'hunter2|68756e74657232' "$dir/status" "$dir"/a[23] "$dir/adopt2" || fail "a password is revealed"
	stop_agent 2
	"$triarch" reset --force --root "$dir/r2" >"$dir/out" 2>&1 && [ ! -e "$key" ] || fail "reset keeps the password: $(cat "$dir/out")"
	has_failed || ok "wrong and missing passwords are reported, and reset removes the file"
}

# On files alone: adopt --dry-run on host 1; its status, and what it says in $dir/out.
dry() { "$triarch" adopt --dry-run --root "$dir/r1" --kubeadm-config "$dir/kubeadm1.yaml" >"$dir/out" 2>&1; }
expect_said() { # WHAT STATUS TEXT...: the status of dry() is that, and each text is in what it said
	local what=$1 status=$2 text said=1
	dry
	[ $? = $status ] || said=0
	for text in "${@:3}"; do grep -qF -e "$text" "$dir/out" || said=0; done
	if [ $said = 1 ]; then ok "$what"; else fail "$what: $(grep -E 'ERROR|WARN|would|^triarch|^\[' "$dir/out")"; fi
}

# What kubeadm wrote for 1.29 and its upgrades have left; and the pods of its guide to load balancers.
other_masters() {
	local root flags
	case=others
	vrrp=2 unicast=0 prefix=32
	build_hosts 1 && copy_trees && write_keepalived 1 || { fail "host 1 cannot be made"; return; }
	root=$dir/r1 flags=$dir/r1/var/lib/kubelet/kubeadm-flags.env
	cp "$flags" "$dir/flags"
	sed -i 's/="/="--pod-infra-container-image=registry.k8s.io\/pause:3.9 /' "$flags"
	sed -i "s,https://10.77.0.1:6443,https://$vip:6443," "$root/etc/kubernetes/kubelet.conf" "$root/etc/kubernetes/scheduler.conf"
	rm -f "$root/etc/kubernetes/super-admin.conf"
	expect_said "a master that kubeadm has upgraded is taken" 0 "address: $vip/24"
	sed -i 's/="/="--v=4 /' "$flags"
	expect_said "a flag that the configuration does not give is shown alone" 2 'is `--v=4`, would be removed'
	cp "$dir/flags" "$flags"

	mkdir -p "$root/srv"
	mv "$root/etc/keepalived/keepalived.conf" "$root/srv/"
	cat >"$root/etc/kubernetes/manifests/keepalived.yaml" <<-P
		apiVersion: v1
		kind: Pod
		metadata: {name: keepalived, namespace: kube-system}
		spec:
		  hostNetwork: true
		  containers:
		  - name: keepalived
		    image: osixia/keepalived:2.0.20
		    volumeMounts: [{name: config, mountPath: /usr/local/etc/keepalived/keepalived.conf}]
		  volumes: [{name: config, hostPath: {path: /srv/keepalived.conf}}]
	P
	expect_said "the configuration of a static pod is found" 0 "[keepalived] /srv/keepalived.conf:" "priority: 150"
	sed -i 's/state BACKUP/state MASTER/; s/ priority .*//' "$root/srv/keepalived.conf"
	expect_said "a master without a priority is the address owner" 2 "ERROR Keepalived-AddressOwner" "/srv/keepalived.conf:9:"
	sed -i "s,$vip/32,10.77.0.300," "$root/srv/keepalived.conf"
	expect_said "a mistake has its line" 3 "triarch: /srv/keepalived.conf:$(grep -n 10.77.0.300 "$root/srv/keepalived.conf" | cut -d: -f1): "
	rm "$root/srv/keepalived.conf"
	expect_said "a pod without a configuration is told what to do" 3 "keepalived.yaml runs keepalived without" "--keepalived-conf"
	sed -i 's,osixia/keepalived,ghcr.io/kube-vip/kube-vip,' "$root/etc/kubernetes/manifests/keepalived.yaml"
	expect_said "kube-vip is named" 3 "runs kube-vip, but adopt takes over only from keepalived"
}

# What is refused, on files alone.
refusals() {
	local k
	case=refused
	vrrp=2 unicast=0 prefix=24
	build_hosts 1 && copy_trees && write_keepalived 1 || { fail "host 1 cannot be made"; return; }
	k=$dir/r1/etc/keepalived/keepalived.conf
	sed -i 's/ advert_int 1/&\n authentication {\n  auth_type AH\n  auth_pass secret\n }/' "$k"
	"$triarch" adopt --root "$dir/r1" --kubeadm-config "$dir/kubeadm1.yaml" >"$dir/out" 2>&1
	if [ $? = 2 ] && grep -q 'ERROR Keepalived-Authentication' "$dir/out" && ! grep -q secret "$dir/out"; then ok "AH authentication is refused by name"; else fail "authentication: $(cat "$dir/out")"; fi
	write_keepalived 1
	sed -i 's/--leader-elect=true/--leader-elect=false/' "$dir/r1/etc/kubernetes/manifests/kube-scheduler.yaml"
	rm "$dir/r1/etc/kubernetes/pki/apiserver-kubelet-client.key"
	"$triarch" adopt --root "$dir/r1" --kubeadm-config "$dir/kubeadm1.yaml" >"$dir/out" 2>&1
	if [ $? = 2 ] && grep -q 'is `--leader-elect=false`, would be `--leader-elect=true`' "$dir/out" &&
		grep -q 'FileExisting--etc-kubernetes-pki-apiserver-kubelet-client.key' "$dir/out" &&
		[ ! -e "$dir/r1/etc/triarch" ] && [ ! -e "$dir/r1/etc/kubernetes/pki/apiserver-kubelet-client.key" ]; then
		ok "what differs and what is missing is listed, nothing is made"
	else fail "differences: $(cat "$dir/out")"; fi
	"$triarch" adopt --root "$dir/r1" --kubeadm-config "$dir/kubeadm1.yaml" \
		--ignore-preflight-errors FileContent--etc-kubernetes-manifests-kube-scheduler.yaml >"$dir/out" 2>&1
	if [ $? = 2 ] && grep -q 'WARNING FileContent--etc-kubernetes-manifests-kube-scheduler.yaml' "$dir/out"; then ok "what is named is a warning"; else fail "ignored: $(cat "$dir/out")"; fi
}

if [ -n "${TREES:-}" ]; then
	trees=$TREES
	case $1 in refusals | other_masters | wrong_passwords) $1 ;; *) one_case $1 ;; esac
	exit
fi

export TREES=$dir
for i in 1 2 3; do make_tree $i || fatal "host $i" "its files cannot be made"; done
side_by_side ${@:-refusals other_masters wrong_passwords $all}
