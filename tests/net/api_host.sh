# etcd and API servers on the hosts of hosts.sh, with triarch's certificates. The caller sets api_host, the host that runs etcd.
# shellcheck disable=SC2154
. "$(dirname "${BASH_SOURCE[0]}")/agents.sh"
. "$(dirname "${BASH_SOURCE[0]}")/control_plane.sh"

create_credentials() { # CONFIG
	local phase
	mkdir -p "$dir/root/etc/triarch"
	for phase in certs kubeconfig; do must in_ns 1 "$triarch" init phase "$phase" all --root "$dir/root" --config "$1"; done
	overlay_etc
	cp -a "$dir"/root/etc/* /etc
	admin_pem >"$dir/admin.pem"
}

spawn_api_server() { # I: with the options in api_options
	on_host=$1 spawn "api$1" kube-apiserver --advertise-address "10.77.0.$1" --authorization-mode RBAC --client-ca-file "$pki/ca.crt" \
		--etcd-servers "http${etcd_pki:+s}://10.77.0.$api_host:2379" --tls-cert-file "$pki/apiserver.crt" --tls-private-key-file "$pki/apiserver.key" \
		--service-account-issuer https://kubernetes.default.svc --service-account-key-file "$pki/sa.pub" \
		--service-account-signing-key-file "$pki/sa.key" "${api_options[@]}"
}

start_api_host() { # CONFIG
	local on_host=$api_host
	create_credentials "$1"
	start_etcd etcd "10.77.0.$api_host"
	spawn_api_server "$api_host"
	await_api_server
	authorize_admins
}
