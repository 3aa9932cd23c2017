#!/bin/bash
# The refusals that keep `recover`, `master remove`, `master repair` and `reset` from splitting a cluster or losing its quorum,
# with three real etcd members and agents.
# Level: ci, untimed
. "$(dirname "$0")/masters.sh"
needs ip etcd openssl python3 script
isolate "$@"
build_hosts 3
removestep=$BUILD/tests/removestep

decline_reset() { # [I]
	local command="$triarch reset"
	triarch=script on "${1:-1}" -qefc "$command" /dev/null <<<n
}
declines_without_warning() { says 'Continue\?.*canceled' decline_reset && [[ $out != *warning* ]]; }

healthy_cluster() {
	eventually "reset asks without a warning" declines_without_warning
	refuses "a cluster with a quorum is not recovered" 2 'etcd has a quorum, so there is nothing' recover --lost n2,n3
	on_host=1 etcd_pki=$dir/a1/pki/etcd must wait_for 60 etcd_ctl snapshot save "$dir/backup.db"
	refuses "nor does --go-back split it" 2 'etcd has a quorum, so there is nothing' recover --lost n2,n3 --from "$dir/backup.db" --go-back
	refuses "a master does not remove itself" 1 'n1 because it is this machine' master remove n1
	refuses "a master that responds is not destroyed" 1 'n2 is not destroyed' master remove n2 --old-machine-destroyed
	refuses "so no machine may take its place" 1 'n2 is not destroyed' master replace n2 --old-machine-destroyed
	eventually "a healthy member is not rebuilt" says 'Nothing was changed: the etcd member of n1 is healthy' on 1 master repair --force
	must install -D <(echo '{"format": 99}') "$dir/a1/var/lib/triarch/upkeep/repair.json"
	refuses "an unknown repair is not started again" 1 'repair journal is invalid or from a newer release' master repair --force
	rm "$dir/a1/var/lib/triarch/upkeep/repair.json"
}

lock_after_probe() { wait_for 120 grep -qs probed "$dir/removal.log" && put_lock n3 etcd && echo; }
late_lock() {
	must wait_for 60 kv 1 delete "$lock"
	triarch=$removestep on 1 remove n2 < <(lock_after_probe) >"$dir/removal.log" 2>&1
	check "a lock that is acquired after the probe is not overwritten" grep 'has just acquired the maintenance lock' "$dir/removal.log" || exit 1
}

maintenance_lock() {
	put_lock n3 etcd
	refuses "a dry run names the holder of the lock" 1 'n3 holds the maintenance lock' master remove n2 --dry-run
	refuses "no master is removed while another holds the lock" 1 'n3 holds the maintenance lock' master remove n2
	eventually "but the holder may be" says 'n3 would be removed' on 1 master remove n3 --dry-run
	late_lock
	put_lock n3 remove
	refuses "two masters are not removed at once" 1 'n3 is being removed' master remove n2
	put_lock n3 etcd 99
	refuses "the lock of a newer release does not count as free" 1 'format that this release does not recognize' master remove n2
	must wait_for 60 kv 1 delete "$lock"
}

own_agent_down() {
	stop_agent 1
	refuses "a removal counts the local agent's missing vote" 1 'VIP would lose its majority without n2, because the agent on n1' master remove n2
	start_agent 1
}

put_admin_conf() { # PORT
	echo "{clusters: [{name: a, cluster: {server: 'https://127.0.0.1:$1', certificate-authority-data: $(base64 -w0 "$dir/a1/pki/ca.crt")}}],
  users: [{name: a, user: {token: a}}], contexts: [{name: a, context: {cluster: a, user: a}}], current-context: a}" >"$dir/a1/etc/kubernetes/admin.conf"
}

remove_at_terminal() { triarch=script on 1 -qefc "$1 master remove n2" /dev/null <&"$answers"; } # PROGRAM
is_asked() { grep -qs 'Continue?' "$dir/prompt.log"; }
is_asked_or_over() { is_asked || gone "${pid[prompt]}"; }

# Fails if an election has caused another refusal, as in `refuses`.
lose_agent_during_prompt() {
	runs 3 || start_agent 3
	rm -f "$dir/prompt.log"
	spawn prompt remove_at_terminal "$triarch"
	must wait_for 120 is_asked_or_over
	if is_asked; then
		stop_agent 3
		pause 3 # until the probe before the prompt has expired
		echo y >&"$answers"
	fi
	wait "${pid[prompt]}"
	status=$? out=$(<"$dir/prompt.log")
	is_asked && { exited 1 'VIP would lose its majority without n2' || [[ $out = *'removing n2'* ]]; }
}

# Only a master with a local volume causes a prompt. Afterwards, the agent of n3 is down.
slow_answer() {
	local answers
	exec {answers}<> <(:)
	on_host=1 spawn volumes python3 "$here/local_volume_api.py" 7443 "$dir/a1/pki/etcd/server" n2
	on_host=1 await_port :7443
	put_admin_conf 7443
	wait_for 120 lose_agent_during_prompt
	expect "a removal notices a failure during its prompt" 'Continue\?' 'VIP would lose its majority without n2' '!removing n2' || exit 1
	rm "$dir/a1/etc/kubernetes/admin.conf"
	stop volumes
}

one_master_down() {
	must wait_for 60 says 'n3 .* unreachable' on 1 master list
	refuses "a removal keeps the VIP's majority" 1 'VIP would lose its majority without n2' master remove n2
	end "${pid[n3]}"
	refuses "and etcd's quorum" 1 'etcd would lose quorum without n2' master remove n2
	eventually "reset warns of that before it asks" says 'warning: etcd would lose quorum without n1.*Continue\?' decline_reset
	refuses "a replacement waits for the master that is down" 1 'n3 is down.*accepts no new member' master replace n2
	triarch=$removestep impatient refuses "its join checks that again" 1 'n2 has not been replaced yet: n3 is down' before-join n2
	triarch=$removestep impatient refuses "and once more at its end" 1 'not been replaced yet: etcd would lose quorum' after-join n2
	put_admin_conf 6443
	triarch=$removestep refuses "so does a drain" 1 'failed to drain n2.*etcd would lose quorum' drain n2
	rm "$dir/a1/etc/kubernetes/admin.conf"
	eventually "etcd still has all members" says 'n1.*n2.*n3' sorted_members
}
sorted_members() { kv 1 list | grep -o 'n[123]' | sort; }

start_listener() { # NAME ADDRESS: on the API server's port
	spawn "$1" python3 -c "import signal, socket; s = socket.create_server(('$2', 6443)); signal.pause()"
	await_port :6443
}

# n2 shows one sign of life at a time.
no_quorum() {
	end "${pid[n1]}"
	on_host=3 spawn reset "$client" reset "$dir/a3" # it waits half a minute for a quorum
	eventually "reset warns on a master that may be the last" says 'warning: etcd has no quorum.*Continue\?' decline_reset 2
	refuses "a member is not rebuilt without a majority" 1 'no healthy majority' master repair --force
	refuses "a master whose etcd runs is not lost" 2 'n2 is not lost: its etcd is reachable' recover --lost n2,n3
	refuses "and is asked before any advice to wipe it" 2 'n2 is not lost: its etcd is reachable' recover
	end "${pid[n2]}"
	refuses "nor is one whose agent runs" 2 'n2 is not lost: its agent is reachable' recover --lost n2,n3
	stop_agent 2
	on_host=2 start_listener api 10.77.0.2
	refuses "nor one whose API server accepts connections" 2 'n2 is not lost: its API server is reachable' recover --lost n2,n3
	check "no recovery has begun" prints '' find "$dir/a1" -name 'member.*' -o -name gone.json
	eventually "reset says that it could not leave etcd" grep 'ETCD MEMBER WAS NOT REMOVED' "$dir/reset.log"
}

# This test starts etcd in the kubelet's place.
recovery() {
	local journal=$dir/a1/var/lib/triarch/recover/journal.json
	start_units
	stop api
	on_host=1 start_listener own_api 10.77.0.1
	impatient refuses "no data is replaced under a running API server" 1 'timed out waiting for kube-apiserver to stop' recover --lost n2,n3
	stop own_api
	impatient refuses "a recovery fails if etcd does not start" 1 "See etcd's log" recover
	cp "$journal" "$dir"
	check "status names the unfinished recovery" says 'recovery on this master was interrupted. Run `triarch recover`' \
		on 1 status --socket "$dir/a1/agent.sock"
	start_member 1 new 1
	sed -i 's/"cluster": [0-9]*/"cluster": 1/' "$journal"
	refuses "or if it serves another cluster" 1 'not running with the data that was restored' recover
	sed 's/"revision": /&9/' "$dir/journal.json" >"$journal"
	refuses "with older data, the journal is not resumed" 2 'discarding the journal' recover
}

start_masters
must wait_for 60 kv 1 put /registry/namespaces/default 0 data
eventually "one of them holds the VIP" one_owner
healthy_cluster
maintenance_lock
own_agent_down
slow_answer
one_master_down
no_quorum
recovery
