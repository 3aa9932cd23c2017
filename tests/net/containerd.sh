# Real containerds for the tests of images and containers. `containerd` names another program than the installed one.
. "$(dirname "${BASH_SOURCE[0]}")/fixture.sh"
needs containerd ctr python3

# Starts one with its files in $dir/NAME, and waits until it answers at $dir/NAME/c.sock.
start_containerd() { # NAME [CRI_SETTING...]
	local d=$dir/$1
	mkdir -p "$d/root" "$dir/certs.d"
	cat >"$d/config.toml" <<-END
		version = 2
		[plugins."io.containerd.internal.v1.opt"]
		path = "$d/opt"
		[plugins."io.containerd.grpc.v1.cri"]
		registry.config_path = "${certs:-$dir/certs.d}"
		$(printf '%s\n' "${@:2}")
	END
	spawn "$1" "${containerd:-containerd}" -c "$d/config.toml" --root "$d/root" --state "/run/$1" --address "$d/c.sock"
	await_runtime "$d/c.sock"
}

in_containerd() { ctr -a "$dir/$1/c.sock" -n k8s.io "${@:2}"; } # NAME ARGUMENT...
