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

# Writes $dir/image.tar. Its program /wait exits with its only argument. Without one, it runs until SIGTERM, and with two until SIGKILL.
make_wait_image() {
	cat >"$dir/wait.c" <<-END
		#include <signal.h>
		#include <unistd.h>
		static void end(int s) { (void)s; _exit(0); }
		int main(int argc, char **argv) { if (argc == 2) return *argv[1] - '0'; if (argc == 1) signal(SIGTERM, end); for (;;) pause(); }
	END
	mkdir "$dir/image" && gcc -static -o "$dir/image/wait" "$dir/wait.c" || exit 1
	python3 - "$dir" <<-'END' || exit 1
		import hashlib, io, json, sys, tarfile
		directory = sys.argv[1]
		def tar(files):
		    out = io.BytesIO()
		    with tarfile.open(fileobj=out, mode="w") as archive:
		        for name, data in files.items():
		            info = tarfile.TarInfo(name)
		            info.size, info.mode = len(data), 0o755
		            archive.addfile(info, io.BytesIO(data))
		    return out.getvalue()
		layer = tar({"wait": open(directory + "/image/wait", "rb").read()})
		config = json.dumps({"architecture": "amd64", "os": "linux", "config": {"Cmd": ["/wait"]},
		                     "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest()]}}).encode()
		manifest = [{"Config": "config.json", "RepoTags": ["example.org/wait:1"], "Layers": ["layer.tar"]}]
		manifest[0]["RepoTags"].append("example.org/alias:1")
		manifest.append({"Config": "newer.json", "RepoTags": ["example.org/wait:2"], "Layers": ["layer.tar"]})
		open(directory + "/image.tar", "wb").write(
		    tar({"config.json": config, "newer.json": config + b" ", "layer.tar": layer, "manifest.json": json.dumps(manifest).encode()}))
	END
}

start_runtime() { start_containerd node 'sandbox_image = "example.org/wait:1"' 'restrict_oom_score_adj = true' 'containerd.snapshotter = "native"'; }
# Starts the containerd "node", which can run pods. That needs runc and gcc.
start_pod_runtime() {
	make_wait_image
	start_runtime
	must in_containerd node images import --snapshotter native "$dir/image.tar"
}
pod() { "$BUILD/tests/cripod" "$dir/node/c.sock" "$@"; }
