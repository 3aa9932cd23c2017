#!/bin/bash
# This version opens what each release has stored (tests/samples): its trees, bundle, journals and keys in etcd. It restores each
# snapshot, and a real etcd and API server then serve the cluster. No old program runs, and no check depends on the date.
# usage: test_samples.sh [RELEASE]
# Level: ci, untimed
. "$(dirname "$0")/manifests.sh"
. "$here/samples.sh"
needs containerd zstd
isolate "$@"

# What a release could not yet store. Each later sample must have all parts.
declare -A lacks=(
	[eda9edc7]='absences manifests move hardened bundle upkeep snapshots'
	[7024430c]='absences manifests move hardened bundle'
	[d63b2db8]='absences manifests move'
	[18fa0772]=absences [f2553429]=absences [6182e61e]=absences [ed456746]=absences [6360950d]=absences
)
has() { [[ " ${lacks[$release]:-} " != *" $1 "* ]]; } # PART

rewritten() { "$BUILD/tests/records" "$@"; } # KIND FILE

# Succeeds if today's writer keeps every field and value of the record.
keeps_all() { # KIND FILE
	rewritten "$1" "$2" | python3 -c '
import json, sys
def lost(old, new, path):
    if isinstance(old, dict) and isinstance(new, dict):
        return [p for key in old for p in lost(old[key], new.get(key), f"{path}.{key}")]
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        return [p for i, pair in enumerate(zip(old, new)) for p in lost(*pair, f"{path}[{i}]")]
    return [] if old == new else [f"{path}: {old!r:.80} has become {new!r:.80}"]
sys.exit("\n".join(lost(json.load(open(sys.argv[1])), json.load(sys.stdin), "")) or None)' "$2"
}

if [ $# = 0 ]; then
	while read -r commit version; do
		check "$version has a sample" test -s "$samples/${commit:0:8}/files.tar.zst"
	done < <(grep '^[^#]' "$here/../../packaging/releases")
	while read -ra pair; do side_by_side "${pair[@]}" </dev/null; done < <(sample_names | xargs -n 2)
	must mount -t tmpfs none /var/lib
	for file in "$samples"/lab-18fa0772/*.json; do
		check "lab-18fa0772: ${file##*/}" keeps_all "$(basename "$file" .json)" "$file"
	done
	exit
fi

release=$1 data=$dir/data
unpack_sample "$release" "$data"
snapshot=$(echo "$samples/$release"/snapshot.*)
cd "$data" || exit 1

# ---- the trees of init --root

checksums() { find "$1"/{etc/{kubernetes,triarch},var/lib/kubelet} -type f -exec sha256sum {} + | sort -k 2; } # TREE

trees() {
	local name before
	section="$release, trees"
	for name in default no-vip hardened; do
		has $name || continue
		before=$(checksums $name)
		check "init accepts $name" run env -i "$triarch" init --root $name --config $name.yaml --ignore-preflight-errors all
		check "and changes no file of the cluster" diff <(echo "$before") <(checksums $name)
	done
	is "chrony reads triarch's file with one line that tolerates its removal" "$(grep -v ^driftfile default/etc/chrony.conf | xargs -d '\n')" 'include /etc/chron\[y\]/.*'
	check "the token's file" keeps_all token default/var/lib/triarch/tokens/*.json
	must "$triarch" reset --root default --force
	check "reset restores chrony's file from the host's journal" prints 'driftfile /var/lib/chrony/drift' cat default/etc/chrony.conf
}

encrypted_snapshot() {
	section="$release, encrypted snapshot"
	must "$triarch" snapshot unseal sealed unsealed --key sealed.key
	check "has the CA's key" cmp "default$pki/ca.key" <(tar --zstd -xOf unsealed "files$pki/ca.key")
}

bundle() {
	section="$release, bundle"
	must "$here/../later_tables" "$triarch" later v1.33.4
	check "is complete, also for a version with other tags" omits 'warning|does not contain' ./later bundle check bundle.tar
	mkdir installed
	must ./later init --root installed --config no-vip.yaml --bundle bundle.tar --ignore-preflight-errors all
	check "a cluster gets its images" prints '' grep -vxFf <(json '"\n".join(s["images"])' <bundle.json) <(./later config images list --root installed)
	check "and its kubelet" prints 'Kubernetes v1.33.4' sh "$(find installed -path '*bin/kubelet')"
}

# ---- journals and records

join_journal() { # NODE STEP: a step that the release has completed
	local journal=join-$1/var/lib/triarch/join
	rm -rf /var/lib/triarch/join
	mkdir -p /var/lib/triarch && cp -a "$journal" /var/lib/triarch
	check "the join of $1" keeps_all join "$journal/state.json"
	check "has completed $2" grep -x "$2" /var/lib/triarch/join/done
}

records() {
	local upkeep=var/lib/triarch/upkeep
	section="$release, records"
	must mount -t tmpfs none /var/lib
	join_journal w1 enrol
	join_journal n2 enrol
	has upkeep || return 0
	check "a token in etcd" keeps_all token master/etcd/triarch/enroll/tokens/*.value
	check "the lock" keeps_all lock maintenance/etcd/triarch/upkeep/turn.value
	check "its journal in maintenance" keeps_all lock-journal maintenance/$upkeep/turn.json
	check "and in a rollout" keeps_all lock-journal rollout/$upkeep/turn.json
	check "the master's state" keeps_all node-state rollout/etcd/triarch/upkeep/node/n1.value
	check "the generations" keeps_all generations rollout/etcd/triarch/declared/state.value
	check "the plan" keeps_all plan rollout/$upkeep/plan.json
	check "the step" keeps_all step rollout/$upkeep/new-step.json
	check "the recovery" keeps_all recovery recovery.json
	! has move || check "the move" keeps_all move move.json
	has absences || return 0
	is "the absence names the node and its database" "$(rewritten absences maintenance/etcd/triarch/upkeep/absence.value |
		json '[(a["node"], a["out"]) for a in s["absences"]], [(a["name"], a["ready"], a["slots"]) for a in s["applications"]]')" \
		"\[\('n1', True\)\] \[\('db', 2, 1\)\]"
}

# ---- the cluster

create_master() {
	has snapshots || cp -a master/{etc,var} "$tree" # etcdctl's snapshot has no files
	must "$triarch" recover --root "$tree" --from "$snapshot"
}

restored() {
	section="$release, snapshot"
	install_master
	must ip address add 10.9.0.100/24 dev eth0
	check "restores the keys and certificates" diff -r "master$pki" "$pki"
	start_pod etcd --unsafe-no-fsync
	start_api_server
	field_is "and the Secret" secret/sample '{.data.value}' "$(printf the-sample-secret | base64)"
	! has hardened || check "which is encrypted" grep -aq '^k8s:enc:' <(etcd_ctl get /registry/secrets/default/sample --print-value-only)
	has snapshots || return 0
	install -D "$snapshot" "/var/lib/triarch/snapshots/$(<daily-name)"
	check "its daily name is listed" prints_line "$(<daily-name)" "$triarch" snapshot list
}

# A recovery discards triarch's keys and journals. With them, the master is as after an upgrade of the package.
upgraded() {
	local file
	section="$release, master"
	must etcd_ctl del --prefix /triarch/
	while read -r file; do
		must etcd_ctl put "${file%.value}" <"master/etcd$file"
	done < <(find master/etcd -type f -printf '/%P\n')
	rm -rf /var/lib/triarch
	cp -a master/var/lib/triarch /var/lib
	cp -a master/etc/triarch /etc

	getent group triarch >/dev/null || echo triarch:x:998: >>/etc/group
	rm /etc/triarch/{vip.key,members.json}
	must "$triarch" reconcile
	check "etcd has the VIP's key" cmp {master,}/etc/triarch/vip.key
	check "and its members" prints "[('n1', '10.9.0.1')]" json '[(m["name"], m["address"]) for m in s["members"]]' </etc/triarch/members.json

	! has manifests || cp -r site /etc
	start_services
	ask_master config diff -f config.yaml
	expect "the operator's file changes nothing, and no file has drifted" 'nothing to change' '^status 0'
	has manifests || return 0
	invoke manifests status
	expect "the inventory has the manifests" 'site +applied' 'login +applied' '^status 0'
	must kubectl delete configmap site
	must "$triarch" manifests apply
	field_is "the stored manifests restore an object" configmap/site '{.data}' '{"a":"b"}'
}

! has snapshots || encrypted_snapshot
trees
! has bundle || bundle
records
restored
upgraded
