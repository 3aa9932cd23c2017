#!/bin/bash
# Settings whose effect depends on the machine or on the rendered files: the shell's proxy, a read-only /usr, the installed
# kubelet, a configuration that only root can read, and patches.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
needs setpriv
old_kubelet=$(tests/lab/programs 1.32) || exit 1
isolate "$@"
manifests=etc/kubernetes/manifests

init() { # TREE [OPTION...]: sets out
	mkdir -p "$dir/$1"
	out=$("$triarch" init --root "$dir/$1" --vip 192.0.2.100/24 --interface eth0 --apiserver-advertise-address 192.0.2.11 --node-name n1 "${@:2}" 2>&1 |
		grep -v '\] created '
		echo "status ${PIPESTATUS[0]}")
}
cluster() { printf 'apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n%s\n' "$1" >"$dir/cluster.yaml"; }
keep() { out=$(grep -E -- "$1" <<<"$out" | xargs -d '\n'); }

# ---- the shell's proxy

https_proxy=http://192.0.2.3:3128 no_proxy=example.org,.svc init proxy
expect "init reports the exceptions that it adds" "NO_PROXY also gets"
out=$(grep -A1 'name: no_proxy' "$dir/proxy/$manifests/kube-controller-manager.yaml")
expect "the cluster's networks follow the operator's" \
	"value: example.org,.svc,192.0.2.11,192.0.2.100,192.0.2.0/24,10.96.0.0/12,10.244.0.0/16,.cluster.local$"
https_proxy=http://192.0.2.3:3128 no_proxy=example.org,.svc init proxy
expect "a second init changes nothing" "nothing was changed"
sed -i 's/\(value: example.org,.svc\),.*/\1/' "$dir/proxy/$manifests"/*.yaml
https_proxy=http://192.0.2.3:3128 no_proxy=example.org,.svc init proxy
expect "manifests without the exceptions are still accepted" "nothing was changed"
HTTPS_PROXY=http://192.0.2.3:3128 init proxy-only
out=$(grep -A1 'name: NO_PROXY' "$dir/proxy-only/$manifests/kube-apiserver.yaml")
expect "NO_PROXY is added if the shell has none" "value: 192.0.2.11,"

# ---- the settings that are on only in new clusters

init automation
out=$(xargs <"$dir/automation/etc/triarch/config.yaml")
expect "a new cluster fails over and repairs" "nodeFailover: enabled etcdAutoRepair: true"
sed -i '/^nodeFailover:/d; /^etcdAutoRepair:/d' "$dir/automation/etc/triarch/config.yaml"
init automation
expect "init does not turn that on in an upgraded cluster" "nothing was changed"

# ---- the encryption of Secrets

encryption() { out+=$'\n'"flags: $(grep -sc encryption-provider-config "$dir/$1/$manifests/kube-apiserver.yaml"), keys: $(find "$dir/$1" -name 'encryption-*.key' | wc -l)"; } # TREE
stays_off() { # TREE REASON [OPTION...]
	init "$1" "${@:3}"
	encryption "$1"
	expect "not encrypted: $2" "does not encrypt Secrets, because .*$2" '^status 0' 'keys: 0$'
}
init encrypted
encryption encrypted
expect "a new cluster is encrypted, and init names what a backup needs" 'etcdctl backup.* /etc/kubernetes/pki/ring$' '^flags: 1, keys: 1$'
agent_config "$plain_secrets" >"$dir/plain.yaml"
init encrypted --config "$dir/plain.yaml"
expect "a repeated init does not turn that off" 'nothing was changed'
stays_off plain 'is identity' --config "$dir/plain.yaml"
init plain
expect "nor on" 'nothing was changed' '!encrypt'
rm "$dir/plain/etc/triarch/config.yaml"
init plain
encryption plain
expect "also if the first was interrupted after the manifests" '^status 0' '^flags: 0, keys: 0$'
mkdir "$dir/phase"
must "$triarch" init phase control-plane all --root "$dir/phase" --vip 192.0.2.100/24 --interface eth0 --apiserver-advertise-address 192.0.2.11
encryption phase
expect "a single phase gives kubeadm's manifest" '^flags: 0, keys: 0$'
stays_off skipped manifest --skip-phases control-plane/apiserver
cluster 'etcd: {external: {endpoints: ["http://192.0.2.5:2379"]}}'
stays_off external 'external etcd' --config "$dir/cluster.yaml" --ignore-preflight-errors all
cluster 'apiServer: {extraArgs: [{name: etcd-servers-overrides, value: "/secrets#https://192.0.2.5:2379"}]}'
stays_off overrides 'external etcd' --config "$dir/cluster.yaml"
cluster 'apiServer: {extraArgs: [{name: encryption-provider-config, value: /etc/kubernetes/pki/own.yaml}]}'
stays_off argument 'your own' --config "$dir/cluster.yaml" --ignore-preflight-errors all
mkdir "$dir/patches"
echo '[{"op": "add", "path": "/spec/containers/0/command/-", "value": "--encryption-provider-config=/etc/kubernetes/pki/own.yaml"}]' \
	>"$dir/patches/kube-apiserver+json.json"
stays_off patch 'your own' --patches "$dir/patches" --ignore-preflight-errors all
mkdir -p "$dir"/{data,restored}/var/lib/etcd/member "$dir/restored/etc/kubernetes/pki"
stays_off data 'already has data' --ignore-preflight-errors all
cp -a "$dir/encrypted/etc/kubernetes/pki/ring" "$dir/restored/etc/kubernetes/pki"
key=$(sed -n 's/^ *active: //p' "$dir/encrypted/etc/triarch/config.yaml")
init restored --ignore-preflight-errors all
expect "data beside a key ring needs the key's ID" "names no key.*such as $key" '^status 2'
agent_config "keys: {encryption: {active: $key}}" >"$dir/key.yaml"
init restored --ignore-preflight-errors all --config "$dir/key.yaml"
check "and then uses that key" grep -q "encryption-$key.yaml" "$dir/restored/$manifests/kube-apiserver.yaml"

# ---- a read-only /usr

mkdir -p "$dir/immutable/usr"
mount -t tmpfs -o ro none "$dir/immutable/usr" || exit 1
init immutable --dry-run
keep 'path: /(usr|opt)/|name: (install-)?cni-plugin|^status'
expect "flannel installs its plugin in /opt only" "^[^/]*path: /opt/cni/bin status 0$"
init immutable --kubernetes-version v1.33.4
expect "preflight names the controller manager's directory" "ERROR HostPathWritable.*/usr/libexec/kubernetes.*flex-volume-plugin-dir"
cluster 'controllerManager: {extraArgs: [{name: flex-volume-plugin-dir, value: /var/lib/kubelet/volumeplugins}]}'
init immutable --kubernetes-version v1.33.4 --config "$dir/cluster.yaml"
expect "and its remedy works" "^status 0"
umount "$dir/immutable/usr"

# ---- versions

images() { out=$("$@" 2>&1 | grep -E 'kube-apiserver|^triarch'; echo "status ${PIPESTATUS[0]}"); }
[ ! -d /etc/triarch ] || mount -t tmpfs none /etc/triarch || exit 1
PATH=$old_kubelet:$PATH images "$triarch" config images list
expect "a kubelet that is too old for the default decides" "kube-apiserver:v1\.32\.[0-9]+$"
expect "and the operator is told" "using Kubernetes v1\.32\.[0-9]+, the version of the installed kubelet"
# The packaged kubelets can all be too old for the default, so a script reports the oldest such version.
default=$("$triarch" config print-defaults | sed -n 's/^kubernetesVersion: //p')
mkdir "$dir/bin"
printf '#!/bin/sh\necho Kubernetes v1.%d.0\n' $(($(cut -d. -f2 <<<"$default") - 3)) >"$dir/bin/kubelet"
chmod +x "$dir/bin/kubelet"
PATH=$dir/bin:$PATH images "$triarch" config images list
expect "a compatible kubelet does not" "kube-apiserver:$default$"
init vendor --kubernetes-version v1.33.4+acme.1
out=$(grep -h 'image: .*kube-' "$dir/vendor/$manifests"/*.yaml | sed 's/.*://' | xargs)
expect "a build suffix becomes part of the tags" "^(v1.33.4_acme.1 ?){3}$"
init vendor --kubernetes-version v1.33.4+acme.1
expect "and is not mistaken for an upgrade" "^This machine is already initialized"
expect "init warns about the end of life" "warning: Kubernetes 1.33 reached its end of life on 2026-06-28"
cluster 'kubernetesVersion: v1.33.4'
out=$("$triarch" config validate "$dir/cluster.yaml" 2>&1)
expect "so does validate" "warning: Kubernetes 1.33 reached its end of life" ": valid$"
init newer --kubernetes-version v1.99.1
expect "a minor version newer than the table is a warning" "warning: Kubernetes v1.99.1 is newer"
expect "and init succeeds" "^status 0"

# ---- a user without root

cp "$triarch" "$dir/triarch"
nobody=(setpriv --reuid 65534 --regid 65534 --clear-groups "$dir/triarch" config images list --root "$dir/vendor")
images "${nobody[@]}"
expect "gets no images of another version" "^triarch: .*cannot read .*config.yaml: permission denied"
expect "and a failure" "^status [1-9]"
images "${nobody[@]}" --kubernetes-version v1.31.4
expect "but can name a version" "kube-apiserver:v1.31.4$"

# ---- what only the rendered files show

cluster 'etcd: {local: {extraArgs: [{name: experimental-initial-corrupt-check, value: "true"},
  {name: experimental-watch-progress-notify-interval, value: 9s}]}}'
init etcd36 --kubernetes-version v1.34.3 --config "$dir/cluster.yaml"
out=$(grep -ioE -- '--\S*(corrupt|notify)\S*' "$dir/etcd36/$manifests/etcd.yaml" | xargs)
expect "etcd 3.6 gets one spelling of each setting" "^--experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=9s$"
cluster 'apiServer: {extraArgs: [{name: disable-admission-plugins, value: NodeRestriction}]}'
init refused --config "$dir/cluster.yaml"
expect "a conflict with a default argument" "NodeRestriction is in both"

refuses_patch() { # FILE TEXT MESSAGE
	rm -rf "$dir/patches"
	mkdir "$dir/patches"
	echo "$2" >"$dir/patches/$1"
	init refused --patches "$dir/patches"
	expect "patch $1 is refused" "$3"
}
refuses_patch kube-apiserver.yaml $'spec:\n  terminationGracePeriodSeconds: "60"' 'kube-apiserver.yaml:2: spec.terminationGracePeriodSeconds: "60" must be a number'
refuses_patch etcd.yaml 'spec: {containers: [{name: etcd, env: [{name: GOMAXPROCS, value: 4}]}]}' 'env\[0\].value must be a string'
refuses_patch corednsdeployment.yaml 'spec: {replicas: "3"}' 'spec.replicas: "3" must be a number'
refuses_patch kubeletconfiguration.yaml 'featureGates: {NodeSwap: false}' 'NodeSwap is locked to true'
refuses_patch kube-scheduler+json.yaml '[{op: add, path: /spec/containers/0/command/-, value: --port=0}]' 'kube-scheduler: --port was removed'
out=$(ls -A "$dir/refused")
expect "no refused run has written anything" '^$'
