#!/bin/bash
# Three masters and a worker are shut down, switched on in another subnet, moved with `cluster readdress`, and checked.
# Two admission webhooks are down during the move.
# Step of lab/site
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
# shellcheck source=tests/lab/site.sh
source "$lab_dir/site.sh"
# shellcheck source=tests/lab/move.sh
source "$lab_dir/move.sh"
# shellcheck source=tests/lab/shutdown.sh
source "$lab_dir/shutdown.sh"
# shellcheck source=tests/lab/webhook.sh
source "$lab_dir/webhook.sh"

refuses() { # MACHINE SED_SCRIPT STATUS REGEX
        sed "$2" "$mapping" >"$lab_state/$1/root/root/wrong"
        timed on "$1" triarch cluster readdress /root/wrong
        exited "$3" "$4"
}

dry_run() { # MACHINE SED_SCRIPT
        sed "$2" "$mapping" >"$lab_state/$1/root/root/planned"
        shown=0 run "$1" cluster readdress /root/planned --dry-run
}

workload_ensure
for name in "${machines[@]}"; do
        on "$name" sh -c 'dpkg -s libnftables1 || dpkg --force-unsafe-io -i /var/cache/triarch-lab/libnftables1_*.deb' &>/dev/null
done
edit host1 "agent['serviceAddresses'] = ['$site_address']"
run host1 config apply -f /root/F "${quickly[@]}"
exited 0 || give_up "config apply adds a pool"
k expose deployment web --type LoadBalancer --name web-outside --port 80 --target-port 8080 --load-balancer-ip "$site_address" >/dev/null
shutdown_prepare
expect "the application answers at $site_address" wait_until 60 site_answers
before=$(identities)
shutdown_cluster

webhook_block UPDATE configmaps kubeadm-config
webhook_block UPDATE configmaps cluster-info
ledger_start
mapping_to "$far_network" 24
dry_run host1 ''
expect "a dry run at the old site names the webhook" exited 0 'new network was not checked' '/cluster-info fails closed'
dry_run "$worker" ''
expect "it works on the worker" exited 0 'new network was not checked'
dry_run host1 '/155/!d; s/ .*/ 172.18.0.165/'
expect "and on a master that keeps its address" exited 0 'new network was not checked'
dry_run host1 's/100\.155$/101.155/'
expect "it finds another master's wrong address" exited 3 "101.155 would be outside the VIP's network"
site_ship
ledger_stop
for name in host1 "$worker"; do
        run "$name" status
        expect "status on $name names the command" said 'no longer has its node IP 172.*triarch cluster readdress'
done
files=$(files_of "${machines[@]}")
shown=0 run host1 cluster readdress /root/mapping --dry-run
expect "a dry run shows the changes" exited 0 "\+.*address: $vip/24" 'would sign a new .*/etcd/peer.crt' 'Nothing was changed'
expect "a mapping without the worker is refused" refuses host1 '/157/d' 3 'lacks 172.18.0.157, which is the node IP of host4'
expect "so is one that confuses two masters" refuses host1 's/155$/156/; t; s/156$/155/' 2 'another master of this cluster has that address'
readdress host1
expect "a second master refuses another mapping" refuses host2 's|192/24|193/24|' 3 'host1 has another mapping'
readdress host2
expect "no file changes before the last master has the mapping" [ "$(files_of "${machines[@]}")" = "$files" ]
shown=20 run host3 cluster readdress /root/mapping
expect "a webhook stops the move" exited 1 'kubeadm-config.example.com.*failurePolicy'
publisher=$(sed -n 's/.*the move failed on \(host.\):.*/\1/p' "$log")
publisher=${publisher:-host3}
expect "the API answers at the new VIP nevertheless" wait_until 120 livez
webhook_remove kubeadm-config "$publisher"
run "$publisher" cluster readdress /root/mapping
expect "one outside kube-system does not stop the workers" exited 1 'cluster-info.example.com.*the workers can move'
expect "the worker refuses another mapping" refuses "$worker" '/154/d' 3 'the masters have not moved with this mapping'
readdress "$worker"
run "$publisher" status
expect "status reports the incomplete move" said 'move to new addresses is not complete'
webhook_remove cluster-info "$publisher"
readdress "$publisher"

expect "the application answers at $site_address" wait_until 180 site_answers
cluster_settle
expect_resumed
expect "all $(wc -l <"$ledger") acknowledged writes survive" ledger_complete
expect "so do the CAs, etcd's members, the Nodes and the Services" [ "$(identities)" = "$before" ]
shutdown_clean_up
expect "the clients in the pod are served" wait_until 120 clients_served
expect "all nodes are Ready" poll 60 nodes_ready "${site_machines[@]}"
shown=20 run host2 check --timeout 2m
expect "check passes" exited 0
expect_no_old_address
shown=12 run host1 config diff
expect "config diff finds no drift" exited 0
for name in host1 "$worker"; do
        readdress "$name"
        expect "a repetition on $name changes nothing" said 'already moved'
done
declare -p machine_address vip prefix >"$lab_state/moved" # for the next step
finish
