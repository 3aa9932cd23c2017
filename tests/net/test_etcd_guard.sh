#!/bin/bash
# The guard of the first master's etcd sleeps while nothing happens, and adds its flag however the data disappears.
# Level: ci, untimed
# shellcheck source=tests/net/fixture.sh
. "$(dirname "$0")/fixture.sh"
needs mount flock
isolate "$@"
overlay_etc
must mount -t tmpfs none /var/lib
mkdir -p /etc/triarch /etc/kubernetes/manifests
echo 1f-2e >/etc/triarch/cluster.uid
manifest=/etc/kubernetes/manifests/etcd.yaml data=/var/lib/disk/etcd

is_guarded() { grep -q -- --initial-cluster-state=existing $manifest; }
is_watching() { grep -q "^inotify .* ino:$(printf %x "$(stat -c %i $data/member/wal)") " "/proc/${pid[guard]}"/fdinfo/*; }
wakeups() { awk '$1 == "voluntary_ctxt_switches:" { print $2 }' "/proc/${pid[guard]}/status"; }

# The lock on the database tells the guard that etcd is running, so it does not add the flag at its start.
start_guard() {
	stop guard
	rm -rf $manifest /var/lib/disk*
	mkdir -p $data/member/{wal,snap}
	touch $data/member/wal/0.wal
	exec 9>$data/member/snap/db
	must flock 9
	cat >$manifest <<-END
		kind: Pod
		spec:
		  containers:
		  - volumeMounts: [{name: data, mountPath: /data}]
		    command:
		    - etcd
		    - --data-dir=/data
		    - --initial-cluster=n1=https://10.9.0.1:2380
		  volumes: [{name: data, hostPath: {path: $data}}]
	END
	spawn guard "$triarch" upkeep etcd-guard
	must wait_for 60 is_watching
}

# The limit is half of the interval at which the guard checks without an event.
expect_flag_after() { # WHAT COMMAND...
	start_guard
	pause 0.2 # so that its first check does not find the change
	must "${@:2}"
	check_within 30 "$1" is_guarded
}

start_guard
before=$(wakeups)
pause 1
check "the guard sleeps" [ $(($(wakeups) - before)) -lt 5 ]
is "and leaves the manifest alone" "$(grep -c existing $manifest)" 0
expect_flag_after "the log is deleted" rm $data/member/wal/0.wal
expect_flag_after "a parent is renamed" mv /var/lib/disk /var/lib/disk.old
expect_flag_after "an empty disk is mounted" mount -t tmpfs none $data
