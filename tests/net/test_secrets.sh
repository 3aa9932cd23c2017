#!/bin/bash
# The encryption of Secrets with a real API server and etcd: the preview, the transfer of a key, the rewrite, the status,
# and `recover` from snapshots with other keys. tests/lab/test_life_secrets.sh has the rollouts.
# The full case adds Secrets of 1 MB.
# Level: ci, untimed
# Case full: long, untimed
. "$(dirname "$0")/secrets.sh"
needs containerd
isolate "$@"

manifest=/etc/kubernetes/manifests/kube-apiserver.yaml
status() { run "$triarch" secrets-encrypt status "$@"; }
active_key() { sed -n 's/^ *active: //p' /etc/triarch/config.yaml; }
flag() { sed -n 's/.*--encryption-provider-config=.*\/encryption-\(.*\)\.yaml/\1/p' "$manifest"; }
add_flag() { cp "$manifest" "$dir/manifest" && sed -i "s|^\( *\)- kube-apiserver$|&\n\1- $1|" "$manifest"; }
restore_manifest() { cp "$dir/manifest" "$manifest"; }
route_length() { etcd_ctl get --print-value-only /triarch/declared/state | json 'len(s["route"])'; }
overwrites() { run "$triarch" config apply -f "$dir/plain.yaml" --overwrite --yes --no-wait; ! grep -Eq 'did not respond|failed to check' <<<"$out"; }
enter() { for stage; do must keystage enter "$stage"; done; }

create_master() { # as if an early release had created it
	agent_config 'nodeFailover: report' 'etcdAutoRepair: false' >>"$dir/config.yaml"
	must init_tree
}

start_master
start_services
create_secrets a 24 20
create_secrets immutable 1 20 immutable
total=25
if is_case full; then
	create_secrets big 18 1000000 # the third page of the scan is larger than a gRPC message may be
	total=43
fi
status
expect "status counts the plain text" "^identity \(plain text\) +active +$total\$"
ask_master config apply -f "$dir/config.yaml" --yes --no-wait
expect "a file without \`keys\` does not enable the encryption" 'nothing to change'
ask_master secrets-encrypt rotate
expect "there is nothing to rotate" 'cannot rotate the key'
ask_master secrets-encrypt enable
expect "the preview lists the steps" 'rewrite the Secrets and compact etcd'
expect "and names the stages" '^generation 3 -> 4: the close stage'
is "and creates no key" "$(find "$pki" -name 'ring*')" ''
create "$(webhook down UPDATE secrets)"
updatable() { kubectl annotate secrets --all --all-namespaces --dry-run=server a=b >/dev/null 2>&1; }
must wait_for 60 eval '! updatable'
run "$triarch" secrets-encrypt enable --yes --no-wait
expect "a webhook that would block the rewrite is named" '^error: .*must be rewritten.*down.example.com'
expect "before the rollout begins" 'nothing was changed'
must kubectl delete validatingwebhookconfiguration down
must wait_for 60 updatable
add_flag --encryption-provider-config="$pki"/own.yaml
for verb in enable rotate disable; do
	run "$triarch" secrets-encrypt $verb --yes
	out="$? $out"
	expect "$verb leaves the operator's configuration alone" '^2 .*an encryption configuration of your own'
done
status
expect "status says so" '^Encryption of Secrets: custom'
is "and nothing was changed" "$(diff "$dir/manifest" "$manifest" | grep -c '^[<>]') $(etcd_ctl get --keys-only /triarch/declared/state)" '1 '
restore_manifest

# ---- the commands for any rollout ----
run "$triarch" config accept </dev/null
expect "config accept finds no drift" 'nothing to change'
for verb in retry undo; do
	run "$triarch" rollout $verb
	expect "rollout $verb needs a rollout" "nothing to $verb"
done
run "$triarch" rollout status --watch
expect "and there is none to follow" '^no rollout is in progress'
begin_change enable
run "$triarch" rollout status
expect "rollout status names the change" 'is a change to the encryption of Secrets'
run "$triarch" rollout retry --no-wait
expect "rollout retry joins it" 'continues in the background'
run "$triarch" rollout --no-wait undo --settle 1s
is "rollout undo cancels it" "$(route_length)" 0
must "$triarch" certs rotate-ca front-proxy --yes --no-wait
run "$triarch" rollout status
expect "rollout status recognizes a CA rotation" 'is a CA rotation'
run "$triarch" rollout undo --no-wait
is "and rollout undo cancels it" "$(route_length)" 0
rm -r "$pki"/ring # the checks below expect a single key

# ---- enable ----
cp /etc/triarch/config.yaml "$dir/plain.yaml"
etcd_ctl put /triarch/declared/workers '{"format":1,"round":0,"maxUnavailable":3,"percent":false,"noEviction":false,"skipFrom":1,"skipTo":1,"resumed":0}' >/dev/null
begin_change enable
out=$(etcd_ctl get --print-value-only /triarch/declared/workers)
expect "workers that were skipped stay skipped" '"maxUnavailable":3,.*"skipFrom":1,"skipTo":4'
run "$triarch" secrets-encrypt rotate --yes --no-wait
expect "rotate does not pass off this change as its own" '^triarch: .*is still in progress'
mkdir "$dir/other" && cp "$pki"/sa.key "$dir/other"
wait_for 120 run keystage fetch "$dir/other"
is "another master fetches the key" "$(diff -r "$pki"/ring "$dir/other/ring" && stat -c %a "$dir"/other/ring/*.key)" 600
is "which is in none of etcd's files" "$(grep -rlaF -e "$(cat "$pki"/ring/*.key)" /var/lib/etcd)" ''
is "and leaves nothing behind" "$(etcd_ctl get --prefix --keys-only /triarch/declared/keys/)" ''
run keystage enter 1
expect "a master that has missed a stage refuses the next" 'other encryption keys than the cluster'
enter 0 1
expect "no snapshot is taken of the plain text" '^no snapshot'
first=$(active_key)
is "the write stage accepts plain text too" "$(flag)" "$first-identity"
start_api_server
add_flag --etcd-prefix=/elsewhere
run keystage purge
expect "a scan in the wrong place does not count as clean" "has $total Secrets, but etcd has none below /elsewhere/secrets/"
wait_for 120 eval '! status' # it waits only briefly for the API server
expect "nor for the status" "has $total Secrets, but etcd has none"
restore_manifest
must keystage purge
expect "all Secrets are rewritten, also immutable ones" "^$total "
is "in less than 50 MiB" $((${out##* } < 50 * 1024)) 1
status -v
expect "status shows the key of each" "^$first +default/immutable-0$"
! is_case full || must kubectl delete secret big-{0..17} --wait=false
etcd_ctl defrag >/dev/null
is "the database has no plain text" "$(grep -ac plain-text /var/lib/etcd/member/snap/db)" 0
enter 2
expect "the last stage requests a snapshot" '^a snapshot'
is "the close stage accepts only the key" "$(flag)" "$first"
etcd_ctl del /triarch/declared/state >/dev/null
for file in config init-tree; do # the latter has `active: identity`
	ask_master config apply -f "$dir/$file.yaml" --yes --no-wait
	expect "$file.yaml does not disable it" 'nothing to change'
done

# As after a restore with etcdutl, the current generation is older than the master's manifest.
stop watch
etcd_ctl del /triarch/declared/state >/dev/null
cp /etc/triarch/config.yaml "$dir/encrypted.yaml" && cp "$dir/plain.yaml" /etc/triarch/config.yaml
start_watch
wait_for 300 overwrites
expect "--overwrite does not drop a key that Secrets need" "make 25 Secrets unreadable.* provider $first"
expect "and changes nothing" 'nothing was changed'
stop watch
cp "$dir/encrypted.yaml" /etc/triarch/config.yaml
must "$triarch" snapshot save "$dir/first"
start_watch

etcd_ctl put /registry/secrets/default/foreign k8s:enc:aescbc:v1:old:xyz >/dev/null
status -o json
code=$?
expect "a Secret under an unknown key is counted" 'aescbc:v1:old'
is "and fails the status" $code 1
etcd_ctl del /registry/secrets/default/foreign >/dev/null

# ---- rotate, then recover the older data ----
begin_change rotate
must "$triarch" secrets-encrypt rotate --hold --no-wait
is "a repeated command with --hold ends the route after the read stage" "$(route_length)" 1
run "$triarch" secrets-encrypt rotate --yes --no-wait
expect "and one without it does not report success" '^triarch: .*is still in progress'
enter 0
begin_change rotate
expect "the rest of the rotation says that its key is not new" 'continues an earlier rotation, and creates no new key'
run "$triarch" secrets-encrypt rotate --hold --no-wait
expect "it is too late for --hold" '^triarch: --hold: .* past the read stage'
enter 0 1
second=$(active_key)
stop kube-apiserver etcd watch
rm "$pki"/ring/*"$first"*
run "$triarch" recover --root "$tree" --from /var/lib/etcd
expect "data without its key is refused" "need the encryption key $first.*Copy $pki/ring/encryption-$first.key"
mkdir "$dir/bare"
must "$triarch" recover --root "$dir/bare" --from "$dir/first"
is "on a bare machine, only root can list the key ring" "$(stat -c %a "$dir/bare$pki/ring")" 700
must "$triarch" recover --root "$tree" --from "$dir/first"
is "a snapshot brings its key, and the new one stays active" "$(flag) $(active_key)" "$second-$first $second"
start_pod etcd
start_api_server
is "the API server reads all Secrets" "$(kubectl get secrets -o name | wc -l)" 25
must kubectl create configmap -n kube-system kubeadm-config --from-literal "ClusterConfiguration=$(sed '1,/^---/d; /^---/,$d' "$dir/config.yaml")
scheduler: {extraArgs: [{name: profiling, value: kept}]}
apiServer: {extraArgs: [{name: encryption-provider-config, value: $pki/ring/encryption-$first.yaml}]}"
must keystage publish
is "kubeadm-config gets the new flag, and keeps its other settings" \
	"$(kubectl get configmap -n kube-system kubeadm-config -o 'jsonpath={.data.*}' | grep -Eo 'encryption-k.*|kept' | xargs)" \
	"encryption-$second-$first.yaml kept"
status
expect "status says what is left to do" 'secrets-encrypt enable. to complete'
expect "and where the Secrets are" "^$first +previous +25$"
