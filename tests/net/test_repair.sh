#!/bin/bash
# What stops `master repair` before it begins and between its steps, with three real etcd members and agents. This test stands in
# for the kubelet. No API server runs.
# Level: ci, untimed
. "$(dirname "$0")/masters.sh"
needs ip etcd flock openssl python3
isolate "$@"
build_hosts 3

data=$dir/a1/data manifest=$dir/a1/etc/kubernetes/manifests/etcd.yaml
etcd_pki=$dir/a2/pki/etcd etcd_address=10.77.0.2

has_member() { says "$1" etcd_ctl_2 member list; } # REGEX
etcd_ctl_2() { on_host=2 etcd_ctl "$@"; }
is_untouched() { has_member "$(printf %x "0x$id"), started, n1" && [ -s "$data/member/snap/db" ] && [ -f "$manifest" ]; }
set_mark() { must wait_for 60 etcd_ctl_2 put "/triarch/removed/$id" '{}'; }
clear_mark() { must wait_for 60 etcd_ctl_2 del "/triarch/removed/$id"; }

start_repair() { # OPTION
	rm -f "$dir/repair.log"
	spawn repair on 1 master repair "$1"
}
repair_ends() { # WHAT STATUS REGEX
	must wait_for 120 gone "${pid[repair]}"
	wait "${pid[repair]}"
	status=$? out=$(<"$dir/repair.log")
	check "$1" exited "$2" "$3" || exit 1
}

# Runs a command while the repair waits for the restart of the kubelet.
during_repair() { # OPTION COMMAND...
	: >"$dir/units.log"
	lock_file "$dir/units"
	start_repair "$1"
	must wait_for 120 grep -q kubelet "$dir/units.log"
	"${@:2}"
	unlock_file
}

unsuitable_machine() {
	local part
	for part in member member/snap member/wal; do
		mv "$data/$part" "$dir/disk" && ln -s "$dir/disk" "$data/$part"
		refuses "the new data does not leave the disk of a linked $part" 1 "cannot move $data/$part aside" master repair --force
		rm "$data/$part" && mv "$dir/disk" "$data/$part"
	done
	must mount -t tmpfs log "$data/member/wal"
	refuses "nor a mounted one" 1 "cannot move $data/member/wal aside" master repair --force
	must umount "$data/member/wal"
	cp "$manifest" "$dir/etcd.yaml"
	ln -s "$data/member/wal" "$dir/wal"
	echo "    - --wal-dir=$dir/wal" >>"$manifest"
	refuses "nor that of --wal-dir" 1 "cannot move $dir/wal aside" master repair --force
	sed '/--initial-cluster=/d' "$dir/etcd.yaml" >"$manifest"
	refuses "a manifest that cannot get the join flags is noticed first" 1 'needs the flag --initial-cluster' master repair --force
	cp "$dir/etcd.yaml" "$manifest"
	cp "$(own 1 config.yaml)" "$dir"
	sed -i '/^kind: ClusterConfiguration/a etcd: { external: { endpoints: ["https://10.77.0.2:2379"] } }' "$(own 1 config.yaml)"
	refuses "the member of an external etcd is left alone" 1 'uses an external etcd' master repair --force
	cp "$dir/config.yaml" "$(own 1 config.yaml)"
	check "no repair has begun" test ! -e "$dir/a1/var/lib/triarch/upkeep/repair.json"
}

unsuitable_cluster() {
	set_mark
	refuses "a removed master does not add itself again" 1 'n1 is no longer a member' master repair --force
	clear_mark
	put_lock n3 etcd
	refuses "no repair begins while another master may stop its etcd" 1 'n3 holds the maintenance lock' master repair --force
	must wait_for 60 etcd_ctl_2 del "$lock"
}

member_returns() {
	rm -f "$dir/a1/run/triarch.lock"
	touch "$dir/a1/run/triarch-upkeep.lock"
	lock_file "$dir/a1/run/triarch-upkeep.lock"
	start_repair --force
	must wait_for 60 test -e "$dir/a1/run/triarch.lock"
	start_member 1 existing 1 2 3
	must wait_for 50 says 'is healthy' on 1 master repair --force
	unlock_file
	repair_ends "a member that returns while the repair waits is kept" 0 'Nothing was changed: the etcd member of n1 is healthy'
	end "${pid[n1]}"
}

interrupt() {
	during_repair --force set_mark
	repair_ends "a removal during the repair stops it" 1 'has just been removed from the cluster'
	check "with the old member and its data" is_untouched
	clear_mark
}

member_heals() {
	interrupt
	start_member 1 existing 1 2 3
	must wait_for 60 says 'n1 .* up' on 2 master list
	start_repair --force
	repair_ends "a member that has healed since an interruption is kept" 0 'the interrupted repair was canceled'
	check "with its data" is_untouched
	check "and the lock is free" omits '"node": ?"n1"' etcd_ctl_2 get "$lock"
	end "${pid[n1]}"
}

interruptions() {
	interrupt

	refuses "the automatic repair can be off" 0 'automatic repair is off' master repair --automatic
	echo 'etcdAutoRepair: true' >>"$(own 1 config.yaml)"
	must wait_for 60 etcd_ctl_2 put /triarch/upkeep/paused test
	refuses "a pause stops it" 0 'maintenance is paused' master repair --automatic
	must wait_for 60 etcd_ctl_2 del /triarch/upkeep/paused
	touch "$dir/units/stopped"
	refuses "so does a stopped kubelet" 0 'kubelet.service is stopped' master repair --automatic
	rm "$dir/units/stopped"

	lock_file "$data/member/snap/db"
	impatient refuses "an etcd that does not exit is not replaced" 1 'timed out waiting for etcd to stop' master repair
	unlock_file
	check "and keeps its data" is_untouched
}

has_join_flags() { grep -qs -- --initial-cluster-state=existing "$manifest"; }

# The first master's etcd would create a new cluster without the join flags.
rebuild() {
	start_repair --automatic
	eventually "the empty member gets the join flags" has_join_flags
	check "and the old data is kept" test -s "$data"/member.before-*/snap/db
	touch "$dir/units/stopped"
	start_member 1 existing 1 2 3
	repair_ends "the repair does not start a kubelet that the operator has stopped" 1 'kubelet.service was stopped during the repair'
	rm "$dir/units/stopped"

	must has_member '([0-9a-f]+), started, n1'
	must wait_for 60 etcd_ctl_2 member promote "${BASH_REMATCH[1]}"
	impatient refuses "a master without an API server is not reported as repaired" 1 'was repaired, but this master is not healthy' master repair
}

start_masters
start_units
id=$(<"$(own 1 master.id)")
end "${pid[n1]}"
must wait_for 60 etcd_ctl_2 put /registry/namespaces/default data
unsuitable_machine
unsuitable_cluster
member_returns
member_heals
interruptions
rebuild
