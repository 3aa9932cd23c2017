# The master n1, whose etcd and API server run with the commands of triarch's manifests. No kubelet runs.
. "$(dirname "${BASH_SOURCE[0]}")/control_plane.sh"
tree=$dir/tree
etcd_pki=$pki/etcd

# An encrypted cluster stores its first generation at once, but most tests change it by editing the master's config.yaml. So
# Secrets are plain text, unless the test sets `encrypted` or the hardened profile.
init_tree() { # [OPTION...]
	if [ -n "${encrypted:-}" ]; then cat "$dir/config.yaml"; else with_plain_secrets "$dir/config.yaml"; fi >"$dir/init-tree.yaml"
	without_signed_kubelets "$tree" "$dir/init-tree.yaml" \
		env -i "$triarch" init --root "$tree" --config "$dir/init-tree.yaml" --ignore-preflight-errors all "$@"
}
create_master() { must init_tree; } # a test may define its own

# The tree's directories are also mounted at their usual places, so commands work with and without --root.
install_master() {
	local d
	hostname n1
	overlay_etc
	add_interface eth0 10.9.0.1/24
	for d in /var/{lib,log}; do must mount -t tmpfs none "$d"; done
	mkdir -p "$tree" /run/triarch{,-watch} /var/log/kubernetes/audit
	for d in /etc/ca-certificates /etc/pki/ca-trust /etc/pki/tls/certs /usr/{,local/}share/ca-certificates; do
		[ ! -d "$d" ] || mkdir -p "$tree$d" # the manifests mount those that exist
	done
	kubeadm_config n1 10.9.0.1 'kubernetesVersion: v1.33.4' 'controlPlaneEndpoint: 10.9.0.1:6443' >"$dir/config.yaml"
	create_master
	for d in /etc/{kubernetes,triarch} /var/lib/{etcd,kubelet}; do
		mkdir -p "$d" "$tree$d"
		must mount --bind "$tree$d" "$d"
	done
}

# Starts or restarts a static pod from the directory $manifests.
start_pod() { # NAME [OPTION...]
	local command
	stop "$1"
	mapfile -t command < <(sed -n '/- command:/,/^    [a-z]/s/^    - //p' "${manifests:-/etc/kubernetes/manifests}/$1.yaml")
	spawn "$1" "${command[@]}" "${@:2}"
}

# Starts or restarts a controller manager that leads and answers its probes, but has next to no work.
start_idle_controller_manager() {
	stop kube-controller-manager
	spawn kube-controller-manager kube-controller-manager --kubeconfig "$KUBECONFIG" --bind-address 127.0.0.1 --controllers namespace
}

start_api_server() { # [OPTION...]
	start_pod kube-apiserver "$@"
	await_api_server
}

start_master() { # [OPTION...]: of the API server
	install_master
	[ ! -f /etc/kubernetes/manifests/etcd.yaml ] || start_pod etcd --unsafe-no-fsync
	start_api_server "$@"
	authorize_admins
}

start_watch() { # [PROGRAM]
	stop watch
	spawn watch "${1:-$triarch}" upkeep watch
}

# Starts what the preview of a rollout needs.
start_services() {
	printf '%s\n' 'version = 2' '[plugins."io.containerd.internal.v1.opt"]' "path = '$dir/opt'" \
		'[plugins."io.containerd.grpc.v1.cri".cni]' "conf_dir = '$dir/cni'" >"$dir/containerd.toml"
	spawn containerd containerd -c "$dir/containerd.toml"
	start_watch
	await_runtime /run/containerd/containerd.sock
}

# Invokes triarch as soon as the master answers. A watcher that has just started is not listening yet, or is storing a missing record.
ask_master() { wait_for 300 has_answered "$@"; } # ARGUMENT...
has_answered() {
	invoke "$@" </dev/null
	! grep -E 'did not respond|at the same time' <<<"$out"
}

create() { must kubectl create --validate=false -f - < <(printf -- '---\n%s\n' "$@"); } # YAML...

# ---- joins

start_enrollment() { # NODE_IP
	enroll_address=$1
	spawn enroll "$triarch" enroll --root "$tree" --listen "$1:7644" --idle-timeout 3600
	await_port :7644
}
join_words() { "$triarch" token create --root "$tree" --print-join-command "$@" 2>&1 | grep -Eo '[a-z0-9]{6}\.[a-z0-9]{16}|sha256:[0-9a-f]+' | head -n 2; }
has_joined() { [ -f "$1" ] || ! kill -0 "${pid[$2]}" 2>/dev/null; } # FILE NAME

# Joins the tree $dir/NAME until it has FILE, because later steps would need a kubelet. Sets out.
join_tree() { # NAME NODE_IP ROLE FILE WORDS
	mkdir "$dir/$1"
	# shellcheck disable=SC2086 # the token and the hash
	spawn "$1" "$client" enrol "$dir/$1" "$1" "$2" "$3" "$enroll_address" $5
	must wait_for 120 has_joined "$dir/$1$4" "$1"
	stop "$1"
	out=$(<"$dir/$1.log")
}
