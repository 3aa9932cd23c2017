# Masters n1, n2, ... with their own etcd, API server and agent, each in the tree $dir/aI and with its own program; sourced first.
# No kubelet runs. systemd is a stand-in, so a test starts the services itself. Works in $dir.
# A test may set `checks`, which are further health settings, and limit the number of `api_servers`.
# shellcheck shell=bash disable=SC2016 # in commands
. "$(dirname "${BASH_SOURCE[0]}")/api_host.sh"

# The words that run a command on a master, with its files at their usual places. The master's number comes next.
enter=(sh -c 'exec ip netns exec "h$1" unshare --uts sh -c "hostname n$1; $0" "$PWD/a$@"' \
	'for d in etc/kubernetes etc/triarch etc/sysctl.d var/lib run; do mount --bind "$0/$d" "/$d" || exit; done; exec "$@"')
on() { "${enter[@]}" "$1" timeout 400 "$dir/a$1/triarch" "${@:2}"; }      # I ARGUMENT...
start() { spawn "$1" "${enter[@]}" "$2" "$dir/a$2/triarch" "${@:3}"; }    # NAME I ARGUMENT...
logged() { prints_line "$2" cat "$1.log"; }                               # NAME REGEX
apply() { printf -- '---\n%s\n' "${1//$'\t'/ }" >object.yaml && must wait_for 300 "${enter[@]}" 1 kubectl apply --validate=false -f object.yaml; } # YAML
is_healthy() { prints_line "^n$1 .* healthy " on "${2:-$1}" status; } # I [OBSERVER]
init_tree() { # PROGRAM I
	must without_signed_kubelets "$dir/a$2" "n$2.yaml" at_host env -i "$1" init --root "$dir/a$2" --config "n$2.yaml" --ignore-preflight-errors all
}
write_config() { # I
	master_config "n$1" "10.77.0.$1" 'address: 10.77.0.100/24, interface: eth0' 'kubernetesVersion: v1.33.4'
	printf '%s\n' 'stateDir: /run/triarch' "health: {clock: {enabled: false}, kubelet: {enabled: false}${checks:+, $checks}}"
} >"n$1.yaml"

install_package() { # I PROGRAM: restarts the agent, but not triarch-upkeep.service
	signal=TERM stop "agent$1"
	ln -sf "$2" "a$1/triarch"
	start "agent$1" "$1" agent
}

start_pod() { # I NAME [OPTION...]: on a busy machine, an API server can exit while it starts
	local command
	mapfile -t command < <(sed -n '/- command:/,/^    [a-z]/s/^    - //p' "a$1/etc/kubernetes/manifests/$2.yaml")
	spawn "$2$1" "${enter[@]}" "$1" sh -c 'until "$@"; do sleep 1; done' sh "${command[@]}" "${@:3}"
}

start_cluster() { # PROGRAM...: of each master. The first one creates all files, which the function $prepare may change
	local i d
	build_hosts $#
	overlay_etc
	start_units
	mkdir -p /etc/{kubernetes,triarch,sysctl.d}
	for i in $hosts; do
		mkdir_tmpfs "a$i"
		mkdir -p "a$i"/run/{triarch{,-watch},systemd}
		ln -s "$dir/units/bus" "a$i/run/systemd/private"
		[ "$i" = 1 ] || (cd a1 && cp -p --parents etc/kubernetes/pki/{{,etcd/,front-proxy-}ca.*,sa.*} etc/triarch/vip.key "../a$i")
		for d in /etc/ca-certificates /etc/pki/ca-trust /etc/pki/tls/certs /usr/{,local/}share/ca-certificates; do
			[ ! -d "$d" ] || mkdir -p "a$i$d" # the manifests mount those that exist
		done
		write_config "$i"
		[ "$1" != "$triarch" ] || echo "$plain_secrets" >>"n$i.yaml" # earlier releases do not encrypt by default
		on_host=$i init_tree "$1" "$i"
		members_json $# n 10.77.0. $# >"a$i/etc/triarch/members.json"
		# shellcheck disable=SC2086 # a list
		start_pod "$i" etcd "$(initial_cluster n https://10.77.0. $hosts)"
	done
	"${prepare:-true}"
	for i in $hosts; do
		((i > ${api_servers:-$#})) || start_pod "$i" kube-apiserver
		install_package "$i" "${!i}"
	done
	for i in $hosts; do ((i <= ${api_servers:-$#})) || must wait_for 120 on "$i" vip standby on --force; done
	apply '{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: admins},
		roleRef: {kind: ClusterRole, name: cluster-admin}, subjects: [{kind: Group, name: "kubeadm:cluster-admins"}]}'
	for i in $hosts; do
		apply "{apiVersion: v1, kind: Node, metadata: {name: n$i}}"
		must wait_for 300 is_healthy "$i" 1
	done
}
