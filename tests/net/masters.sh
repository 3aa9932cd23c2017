# Masters with real etcd members and agents, but no API server. The caller has called build_hosts; the root of host I is $dir/aI.
. "$(dirname "${BASH_SOURCE[0]}")/agents.sh"

own() { echo "$dir/a$1/etc/triarch/$2"; }                             # I FILE
call() { in_ns "$1" "$client" reconcile "$dir/a$1" "$2"; }            # I VERB
kv() { on_host=$1 etcd_pki=$dir/a$1/pki/etcd etcd_call "${@:2}"; }    # I ARGUMENT...
lists() { field_is "$1" '" ".join(m["name"] for m in s["members"])' "$2"; } # I NAMES
end() { local process; for process; do kill -KILL "$process"; wait_for 20 gone "$process"; done; } # PID...

# Runs triarch with the host's files at their usual places.
on() { # I ARGUMENT...
	# shellcheck disable=SC2016 # the inner shell expands them
	in_ns "$1" sh -c 'mount --bind "$0/var/lib" /var/lib && mount --bind "$0/etc" /etc && mount --bind "$0/run" /run && exec "$@"' \
		"$dir/a$1" "$triarch" "${@:2}"
}

install_host() { # I
	local root=$dir/a$1 pod
	rm -rf "$root"
	etcd_tree "$root" "n$1" "10.77.0.$1"
	mkdir "$root/run"
	for pod in etcd kube-apiserver mine; do echo $pod >"$root/etc/kubernetes/manifests/$pod.yaml"; done
	cp -p "$dir/vip.key" "$(own "$1" vip.key)"
	cat >"$(own "$1" config.yaml)" <<-END
		$(master_config "n$1" "10.77.0.$1" 'address: 10.77.0.100/24, interface: eth0, advertisementInterval: 300ms')
		socket: $root/agent.sock
		stateDir: $root/state
	END
}

install_master() { # I
	install_host "$1"
	members_json 3 n 10.77.0. 3 >"$(own "$1" members.json)"
}

# Adds the cluster CA and the manifests that `recover`, `reset` and a repair read.
install_etcd_manifest() { # I
	cp "$dir/a$1/pki/"{etcd/,}ca.crt
	echo '{apiVersion: v1, kind: Pod, spec: {containers: [{command: [kube-apiserver]}]}}' >"$dir/a$1/etc/kubernetes/manifests/kube-apiserver.yaml"
	cat >"$dir/a$1/etc/kubernetes/manifests/etcd.yaml" <<-END
		apiVersion: v1
		kind: Pod
		spec:
		  volumes: [{ name: data, hostPath: { path: $dir } }]
		  containers:
		  - volumeMounts: [{ name: data, mountPath: $dir }]
		    command:
		    - etcd
		    - --name=n$1
		    - --data-dir=$dir/a$1/data
		    - --initial-advertise-peer-urls=https://10.77.0.$1:2380
		    - --initial-cluster=n$1=https://10.77.0.$1:2380
		    - --trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
	END
}

start_member() { # I STATE MEMBER...
	rm -f "$dir/n$1.log"
	on_host=$1 etcd_pki=$dir/a$1/pki/etcd start_etcd "n$1" "10.77.0.$1" --data-dir "$dir/a$1/data" --strict-reconfig-check=false \
		--initial-cluster-state "$2" "$(initial_cluster n https://10.77.0. "${@:3}")" --heartbeat-interval 50 --election-timeout 500
	disown
}

start_agent() { # I [PROGRAM]: a cluster's agent has its files in /etc
	# shellcheck disable=SC2016 # the inner shell expands them
	ip netns exec "h$1" sh -c 'mount --bind "$0/etc" /etc && exec "$1" agent' "$dir/a$1" "${2:-$triarch}" 2>>"$dir/a$1/log" &
	agent[$1]=$!
	disown
}

start_masters() {
	local i
	make_key "$dir/vip.key"
	for i in 1 2 3; do
		install_master $i
		install_etcd_manifest $i
		start_member $i new 1 2 3
		start_agent $i
	done
	eventually "three masters" says '^0$' call 1 once
}

# ---- refusals

lock=/triarch/upkeep/turn

# Repeats the command, because an election on a busy machine causes other refusals. A command that succeeds is not repeated.
refuses() { # WHAT STATUS REGEX ARGUMENT...: on n1
	wait_for 60 has_decided "${@:2}"
	if exited "$2" "$3"; then ok "$1"; else bad "$1" "wanted status $2 and $3, got status $status: $out"; fi
}
has_decided() { run on 1 "${@:3}" || exited "$1" "$2" || has_failed; } # STATUS REGEX ARGUMENT...

put_lock() { # NODE STEP [FORMAT]
	must wait_for 60 replace_lock '{"format": '"${3:-1}"', "number": 1, "node": "'"$1"'", "id": "0000000000000003", "boot": "", "step": "'"$2"'",
		"stops": "etcd", "since": 1, "held": false, "refuted": []}'
}
replace_lock() { kv 2 delete $lock && kv 2 put $lock 0 "$1"; }

impatient() { # COMMAND...: n1 waits only briefly for its control plane
	sed -i '/^kind: InitConfiguration/a timeouts: { controlPlaneComponentHealthCheck: 1s }' "$(own 1 config.yaml)"
	"$@"
	sed -i '/^timeouts:/d' "$(own 1 config.yaml)"
}
