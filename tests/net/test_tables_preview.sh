#!/bin/bash
# The previews of a later release with other image tags, and of bundles with an older runtime, with a real API server.
# Level: long, untimed
. "$(dirname "$0")/master.sh"
. "$here/tables.sh"
needs containerd
isolate "$@"
cd "$dir" || exit 1
version=v1.33.4 next=v1.33.5 later=$dir/later first=$triarch
must "$here/../later_tables" "$triarch" "$later" $version

drop_versions() { # BUNDLE: those of 0.4.0 and earlier record none
	python3 - "$1" <<-'END'
		import json, sys, tarfile
		with tarfile.open(sys.argv[1]) as tar, open(sys.argv[1], "r+b") as file:
		    member = tar.getmember("bundle.json")
		    manifest = json.load(tar.extractfile(member))
		    del manifest["versions"]
		    file.seek(member.offset_data)
		    file.write(json.dumps(manifest, separators=(",", ":")).encode().ljust(member.size))
	END
}
create_master() {
	make_bundle "$first" first.tar $version
	triarch=$first must init_tree --bundle first.tar
	mkdir /var/lib/triarch
	must cp -a "$tree/var/lib/triarch/bundles" /var/lib/triarch/
}

start_master
for phase in upload-config addon; do
	must wait_for 60 "$first" init phase $phase all
done
triarch=$later
start_services

section=tags
ask_master config diff
expect "the package changes nothing" 'nothing to change' '!^(note|warning|error)'
ask_master config diff -f config.yaml
expect "nor does the operator's first file" 'nothing to change' '!^error'
ask_master config accept --yes
expect "there is no drift to accept" 'nothing to change'
"$later" config show >now.yaml
make_bundle "$later" same.tar $version --config now.yaml
ask_master config diff -f now.yaml --bundle same.tar
expect "a bundle from the export has the running images" 'nothing to change' '!does not contain'

make_bundle "$later" next.tar $next --config now.yaml
ask_master upgrade plan --bundle next.tar --diff
expect "the upgrade can start" 'can start' '!does not contain|externally|matches no'
for image in etcd coredns pause flannel flannel-cni-plugin; do
	old=$(default_tag "$first" $image $version) new=$(default_tag "$later" $image $next)
	expect "it names and updates $image" "^images:.* $image $old -> $new" "^ *-.*/$image:$old" "^ *\+.*/$image:$new"
done
make_bundle "$first" earlier.tar $next
ask_master upgrade plan --bundle earlier.tar
expect "the first release's bundle brings its own tags" 'can start' '!^images:|does not contain'
runc=7.1.11 make_bundle "$later" same.tar $version
ask_master config diff --bundle same.tar
expect "so does a bundle that joining nodes will get" '^images:.* flannel ' '!does not contain'

section="intermediate etcd"
lacks='^warning: the bundle does not contain the image registry.k8s.io/etcd:3.5.32-0 of an intermediate'
make_bundle "$later" minor.tar v1.34.9
ask_master upgrade plan --bundle minor.tar
expect "a plan names the image that the bundle lacks" "$lacks"
mkdir stored
must "$later" init phase install --root stored --bundle minor.tar
must cp -a stored/var/lib/triarch/bundles /var/lib/triarch/
ask_master upgrade plan v1.34.9
expect "also for a stored bundle" "$lacks"
extra_image=registry.k8s.io/etcd:3.5.32-0 make_bundle "$later" minor.tar v1.34.9
ask_master upgrade plan --bundle minor.tar
expect "but not for a complete one" 'can start' '!does not contain'
ask_master upgrade plan --bundle minor.tar --etcd-bridge 3.5.33-0
expect "unless the operator chooses another version" "${lacks/32/33}"

section=runtime
ask_master config diff --bundle same.tar
expect "an update names both versions" 'replaces .*: runc 7.1.10 -> 7.1.11\. ' 'status 0'
containerd=7.0.9 make_bundle "$later" older.tar $next
invoke bundle check older.tar
expect "bundle check compares the versions" '^containerd +7.0.9 \(older\) +7.0.10' '^CNI plugins +7.2.0 +7.2.0'
ask_master upgrade plan --bundle older.tar
expect "a downgrade blocks an upgrade" '^error: .*containerd 7.0.10 -> 7.0.9 \(older\)' 'status 2'
ask_master upgrade plan --bundle older.tar --allow-older-runtime
expect "unless the operator allows it" '^next: .*--allow-older-runtime' 'replaces .*7.0.9 \(older\)' 'status 0'
mkdir other
must "$later" init phase install --root other --bundle older.tar
must cp -a other/var/lib/triarch/bundles /var/lib/triarch/
ask_master upgrade plan $next
expect "a stored bundle is refused too" '^error: .*\(older\)'
ask_master upgrade plan v1.33.6 --download
expect "a download is compared before it begins" '^error: .*runc 7.1.10 -> [0-9.]+ \(older\).*--digests'
arch=$(dpkg --print-architecture)
printf "$(printf %064d 0)  %s\n" "containerd-static-7.0.11-linux-$arch.tar.gz" "cni-plugins-linux-$arch-v7.2.0.tgz" \
	"https://github.com/opencontainers/runc/releases/download/v7.1.10/runc.$arch" >digests
ask_master upgrade plan $next --download --digests digests
expect "with newer releases, it replaces the stored bundle" ': containerd 7.0.10 -> 7.0.11\. ' 'status 0'
runc=7.1.9 make_bundle "$first" older.tar $next
must drop_versions older.tar
ask_master upgrade plan --bundle older.tar
expect "a bundle without versions is not taken to be newer" '^error: .*runc 7.1.10 -> unknown \(probably older\)'
runc=7.1.9 make_bundle "$later" older.tar $version --config now.yaml
ask_master config diff --bundle older.tar
expect "an application's bundle leaves the runtime alone" 'nodes keep .*7.1.9 \(older\)' 'nothing to change' 'status 0'
ask_master config diff --bundle older.tar --allow-older-runtime
expect "unless the operator asks" 'generation 1 -> 2' 'replaces .*7.1.9 \(older\)'
