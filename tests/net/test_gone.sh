#!/bin/bash
# Claim S5 with real agents, root services and etcds: two of three masters are given up, and come back together. Then a master
# is removed. This test stands in for systemd and the kubelet.
# In the last part, one of three masters starts with an empty etcd.
# Level: ci, timed
. "$(dirname "$0")/masters.sh"
needs ip etcd openssl python3
isolate "$@"
build_hosts 3
declare -A service=()

show_state() { tail -n 12 "$dir"/a?/service; }
reconcile() { in_ns $1 "$triarch" reconcile --root "$dir/a$1" "${@:2}"; }
lost_are() { out=$(grep -o '[0-9]", "knows' "$(own $1 gone.json)" | cut -c1 | xargs); [ -e "$(own $1 gone.json)" ] && [ "$out" = "$2" ]; }
retired() { [ -e "$(own $1 retired.json)" ]; }

start_service() { # I
	ip netns exec h$1 "$triarch" reconcile --follow --root "$dir/a$1" >>"$dir/a$1/service" 2>&1 &
	service[$1]=$!
	disown
}

make_key "$dir/vip.key"
for i in $hosts; do install_master $i; done
for i in $hosts; do start_member $i new $hosts; start_agent $i; done
eventually "three masters" says '^0$' call 1 once
eventually "one owner" one_owner
eventually "a master does not retire for the asking" says 'has not been removed from the cluster, by a recovery or otherwise' reconcile 2 --retire

stop_agent 2
stop_agent 3
end ${pid[@]}
rm -r "$dir/a1/data"
eventually "n1 gives the others up" says '^0$' call 1 recover
eventually "its agent follows, and owns" eval 'lists 1 n1 && owner_is 1'

# n1's etcd is not there yet: the agents alone must see to the address.
boot_together() {
	local i
	for i in 2 3; do ! runs $i || stop_agent $i; rm -r "$dir/a$i/state"; : >"$dir/a$i/log"; done
	for i in 2 3; do start_agent $i; done
}
never_owned() { boot_together; wait_for 60 eval 'lists 2 n1 && lists 3 n1' && ! grep -e '-> active' "$dir"/a[23]/log; }
never_owned && ok "two lost machines boot together: neither ever owns" || bad "two lost machines boot together" "$(owners)"
ip -n h0 link set port1 nomaster
boot_together
eventually "cut off from n1, they have an owner of their own" says '^1 [23] $' owners
ip -n h0 link set port1 master br0
eventually "which ends when they hear n1" eval 'lists 2 n1 && lists 3 n1 && owner_is 1'

for i in 2 3; do start_member $i existing $hosts; done
eventually "their etcds are a quorum" says n3 kv 2 list
eventually "a list alone retires nobody" eval 'reconcile 2 >/dev/null && ! retired 2'
start_member 1 new 1
eventually "n1's etcd runs" says n1 kv 1 list
start_service 1
eventually "and gets the lost machines" says knows kv 1 get /triarch/vip/gone
eventually "the key stays for them" says 'EBUSY: .*master remove n2 --old-machine-destroyed' call 1 rotate
eventually "a lost machine is not forgotten unless it is destroyed" says 'n3 was removed by a recovery.*retry with --old' on 1 master remove n3
check "so its record stays" says '"n3"' kv 1 get /triarch/vip/gone

# n2 is wiped, and a new master joins at its address.
stop_agent 2
stop_agent 3
end ${pid[n2]}
install_host 2
eventually "a learner" says 'added ([0-9]+)' kv 1 add-learner https://10.77.0.2:2380
id=${BASH_REMATCH[1]}
start_member 2 existing 1 2
eventually "is promoted" eval 'kv 1 promote $id >/dev/null || says EALREADY kv 1 promote $id'
eventually "and fetches the list" says '0$' call 2 fetch
start_agent 2
start_service 2
eventually "it is listed, not retired" eval 'lists 2 "n1 n2" && ! retired 2'
eventually "both masters know that n3 alone is lost" eval 'lost_are 1 3 && lost_are 2 3'
stop_agent 1
rm -r "$dir/a3/state"
start_agent 3
eventually "the new n2 tells n3, which knows the old one" lists 3 "n1 n2"
start_agent 1

start_service 3
eventually "n3 finds itself in the others' etcd" grep -qs 'retired: the cluster was recovered without it' "$dir/a3/service"
mv "$dir/a3/etc/kubernetes/manifests/"{etcd.yaml,.etcd.yaml.restarting} || exit 1 # as an interrupted rollout leaves it
eventually "it does not confirm while its etcd runs" says 'port 2380 is still in use' reconcile 3 --retire
eventually "its manifests are set aside" says '^manifests/mine.yaml:mine.retired/etcd.yaml:etcd.retired/kube-apiserver.yaml:kube-apiserver$' \
	env -C "$dir/a3/etc/kubernetes" sh -c 'grep . manifests/* retired/*'
eventually "the key is still the old one" cmp -s "$dir/vip.key" "$(own 1 vip.key)"
end ${pid[n3]}
eventually "then it confirms" says 'all control plane components on this machine are stopped' reconcile 3 --retire
eventually "nobody is lost any more" says '"oldKey": 0, "machines": \[\]' cat "$(own 2 gone.json)"
eventually "both masters have the next key" says '^send 2.send 2$' cut -d' ' -f1,2 "$(own 1 vip.key)" "$(own 2 vip.key)"
stop_agent 3
rm -r "$dir/a3/state"
start_agent 3
eventually "n3 stays retired, and says so" says 'retired: .*triarch reset' ctl 3 status
eventually "init is refused there" says 'is retired' in_ns 3 "$triarch" init --root "$dir/a3" --config "$(own 3 config.yaml)"
eventually "and a recovery" says 'EPERM: .*is retired' call 3 recover
end ${service[3]}
eventually "reset ends that" eval '"$triarch" reset --force --root "$dir/a3" >/dev/null 2>&1; ! retired 3'

# The steps of `master remove`.
mark=/triarch/removed/$(printf %016x $id)
eventually "n2 is marked" eval 'kv 1 put $mark 0 {} >/dev/null'
eventually "and taken out of the list" says '1$' call 2 leave
eventually "it does not return, nor retire while etcd counts it" eval 'reconcile 2 >/dev/null && lists 1 n1 && lists 2 n1 && ! retired 2'
eventually "etcd removes it" says ENOENT kv 1 remove $id
eventually "it learns that from n1" grep -qs 'retired: it was removed' "$dir/a2/service"
eventually "n1 goes on" eval 'owner_is 1 && ! retired 1'

# Two recoveries that know nothing of each other. n3's is the later one, as it is repeated.
end ${agent[@]} ${service[1]} ${service[2]} ${pid[n1]} ${pid[n2]} 2>/dev/null
for i in 2 3; do install_master $i; done
for i in 2 3 3; do call $i recover >/dev/null; done
for i in 2 3; do start_member $i new $i; start_agent $i; done
eventually "of two recovered machines the later one has the address" eval 'lists 2 n3 && owner_is 3'
eventually "and goes on" eval 'reconcile 3 >/dev/null 2>&1'
eventually "the other retires" says 'is retired' reconcile 2

# Both start from a list whose generation is ahead of the clock, so the time does not order them. Both are second in their
# lists, because n2 has missed the removal of n1.
end ${agent[2]} ${agent[3]} ${pid[n2]} ${pid[n3]}
ahead=$((($(date +%s) + 500) << 20))
for i in 2 3; do install_master $i; done
members_json $ahead n 10.77.0. 3 >"$(own 2 members.json)"
members_json $((ahead + 1)) n 10.77.0. 3 | sed 's/{"id": "0*1",[^}]*},//' >"$(own 3 members.json)"
for i in 2 3; do call $i recover >/dev/null; done
for i in 2 3; do start_member $i new $i; start_agent $i; done
eventually "after two simultaneous recoveries, only one machine holds the VIP" eval 'lists 2 n3 && owner_is 3'
eventually "its cluster continues" eval 'reconcile 3 >/dev/null 2>&1'
eventually "and the other machine retires" says 'is retired' reconcile 2

# n1 loses its data, and its etcd creates a new cluster.
end ${agent[2]} ${agent[3]} ${pid[n2]} ${pid[n3]}
for i in $hosts; do install_master $i; install_etcd_manifest $i; done
for i in $hosts; do start_member $i new $hosts; done
eventually "three masters again" says '^0$' call 1 once
end ${pid[n1]}
rm -r "$dir/a1/data"
start_member 1 new 1
start_agent 1
eventually "n1's empty etcd has a quorum" says n1 kv 1 list
eventually "and so have the others" says n3 kv 2 list
eventually "n1's agent runs" lists 1 "n1 n2 n3"
before=$(cat "$dir"/a1/etc/triarch/{members.json,master.id,vip.key})
for verb in once leave rotate; do
	check "n1 refuses to reconcile: $verb" says 'ENOLINK: etcd on n1 lists only 1 of the 3 masters' call 1 $verb
done
for key in members keys; do check "the empty etcd gets no VIP $key" says '^0 0' kv 1 get /triarch/vip/$key; done
check "n1's files are unchanged" says '^$' cmp <(echo "$before") <(cat "$dir"/a1/etc/triarch/{members.json,master.id,vip.key})
eventually "status suspects n1" says "n2, n3: unknown to this master's etcd.*Do not reset" on 1 status --socket "$dir/a1/agent.sock"
[[ $out != *'triarch reset'* ]] || bad "status advises a reset" "$out"
for words in list 'remove n2 --dry-run' 'replace n2'; do
	eventually "so does master $words" says 'empty or old data. Do not reset' on 1 master $words
done
# Without --lost, no recovery can begin.
eventually "recover finds the others' quorum" says 'is not lost: its etcd has a quorum without this master' on 1 recover
kv 1 put /registry/namespaces/default 0 new >/dev/null
check "recover rejects the new database" says 'unusable.*lists only 1 of the 3 masters' on 1 recover --check
eventually "also as a --disk" says 'contains no keys of this cluster' on 1 recover --check --disk "$dir/a1/data"
eventually "--from overrides that" says 'namespaces 1' on 1 recover --check --from "$dir/a1/data"
eventually "n2 does not retire" eval 'reconcile 2 >/dev/null && ! retired 2'
for i in {1..60}; do kv 1 put /filler/$i 0 x; done >/dev/null
eventually "n2 counts n1 as down, despite its higher Raft index" says 'n1: the member follows a different leader.*2 of 3 up' on 2 master list
install_host 4
check "a join skips n1's etcd" says 'n2=https://10.77.0.2:2380' in_ns 3 "$client" join "$dir/a4" 10.77.0.4 add https://10.77.0.{1,2,3}:2379
sed -i 's/advertiseAddress: 10.77.0.1/advertiseAddress: 10.77.0.9/' "$(own 1 config.yaml)"
check "recover is refused after an address change" says 'no longer has its node IP 10.77.0.9' on 1 recover
# The reset waits until n1 and n2 have confirmed the next member list.
for i in 1 2; do
	kv 2 delete /triarch/vip/seen/000000000000000$i
	kv 2 put /triarch/vip/seen/000000000000000$i 0 '{"generation": 4, "keys": 0}'
done >/dev/null
check "reset does not believe n1 that n3 has left" says 'removed etcd member n3' in_ns 3 "$client" reset "$dir/a3"
eventually "and n2 has really removed it" grep -q 'removed member' "$dir/n2.log"
