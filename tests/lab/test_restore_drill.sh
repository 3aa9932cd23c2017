#!/bin/bash
# The drill of docs/operations/backup-restore.md, with the page's own commands: encrypted copies on a share, an added image, the loss of
# all three masters, and a worker that survives. Then the same copy at another site. Prints the transcript and the time of the recovery.
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/bundles.sh
source "$lab_dir/bundles.sh"
# shellcheck source=tests/lab/downloads.sh
source "$lab_dir/downloads.sh"
# shellcheck source=tests/lab/pages.sh
source "$lab_dir/pages.sh"
# shellcheck source=tests/lab/product.sh
source "$lab_dir/product.sh"
lab_enter "$@"

page=operations/backup-restore.md
image=lab.invalid/added/workload:1
off_site=$lab_state/off-site
home=$lab_state/host1/root/root
page_version=$(page_section $page 'Restore on a new machine' | sed -n 's/.*--kubernetes-version \(v[0-9.]*\).*/\1/p')

# The machines already have the packages, except for one library.
for_lab() {
        sed -E "s/$page_version/$kube_version/g; s/eth0/host0/
                s|# apt install .*|# dpkg --force-unsafe-io -i /var/cache/triarch-lab/libnftables1_*.deb >/dev/null|
                s|# triarch init .*--download.*|& $(downloads_options "$kube_version")|"
}

# A tmpfs stands for the network share.
mount_share() { # MACHINE...
        local name

        for name; do
                on "$name" sh -c 'mkdir -p /mnt/backup && mount -t tmpfs share /mnt/backup && mkdir /mnt/backup/triarch'
        done
}

status_has() { # REGEX...
        timed on host1 triarch status
        said "$@"
}

create_cluster() {
        machines_fresh "${machines[@]}" "$worker"
        install_libnftables "${machines[@]}"
        downloads_give_digests host1
        type_line host1 "$(readme_command 'triarch init --download') $(downloads_options "$kube_version") \
--kubernetes-version $kube_version --config /root/lab/cluster.yaml"
        type_line host2 'triarch join'
        type_line host3 'triarch join'
        worker_join
        worker_syncs_often
        archive_give host1 $image /root/app.tar
        type_line host1 'triarch images add /root/app.tar'
        k create secret generic drill --from-literal value=kept
        k label node host2 disk=ssd
        k create -f - <<END
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: added}, spec: {selector: {matchLabels: {app: added}}, template: {metadata: {labels: {app: added}},
  spec: {tolerations: [{operator: Exists}], containers: [{name: c, image: "$image", args: [serve]}]}}}}
END
        poll 120 runs_everywhere || give_up "the added image runs on all nodes"
}

runs_everywhere() {
        [ "$(nodes_of default app=added)" = "${machines[*]} $worker" ]
}

worker_container() {
        k get pods -l app=added --field-selector "spec.nodeName=$worker" -o 'jsonpath={..containerID}'
}

# The page's steps 3 and 4, between its two blocks of commands.
configure_copies() {
        local key

        key=$(grep -o 'seal-[0-9a-f]\{8,\}' "$home/snapshot.key")
        mount_share "${machines[@]}"
        on host1 triarch config show >"$home/copies.yaml"
        sed -i "/^kind: AgentConfiguration/r /dev/stdin" "$home/copies.yaml" < <(
                sed -n '/^ *snapshotCopies:/,/sealTo/s/^   //p' "$lab_source/docs/$page" | sed "s/seal-\.\.\..*/$key/")
        type_line host1 "triarch config apply -f /root/copies.yaml ${quickly[*]}"
}

keep_copies() {
        local lines line

        mapfile -t lines < <(page_section $page 'Keep encrypted copies off the masters' | sed -n 's/^host1# //p')
        for line in "${lines[@]}"; do
                [[ $line != *--daily ]] || configure_copies
                type_line host1 "cd /root; $line"
        done
        mkdir "$off_site"
        on host1 sh -c 'cat /mnt/backup/triarch/*' >"$off_site/cluster.snapshot"
        mv "$home"/{snapshot.key,app.tar} "$off_site"
        expect "the copy can be verified outside" workstation_triarch snapshot check "$off_site/cluster.snapshot" --key "$off_site/snapshot.key"
}

lose_masters() {
        local name

        for name in "${machines[@]}"; do
                machine_wipe "$name"
        done
        machine_boot "${machines[@]}"
        install_libnftables host2 host3
        downloads_give_digests host1
        cp "$off_site"/* "$home"
}

restore() {
        type_section $page 'Restore on a new machine' for_lab
        api_s=$((SECONDS - began))
        expect "recover ends with what did not come back" said '^These did not come back' "\[Images\].*$image" \
                '\[SnapshotCopy\].*/mnt/backup/triarch' '\[Recovery\].*host2.*disk=ssd'
        expect "the list does not call the restored master ready" omits '^host1 +ready' on host1 triarch images list
        expect "status has the same items" poll 30 status_has '\[Images\]' '\[SnapshotCopy\]' '\[Recovery\]'
        on "$worker" systemctl restart kubelet
        type_section $page 'Finish the recovery' for_lab
        expect "the new masters also lack the image and the share" \
                poll 120 status_has 'host1, host., host. \[Images\]' 'host1, host., host. \[SnapshotCopy\]'
}

bring_back() {
        mount_share "${machines[@]}"
        k label node host2 disk=ssd
        type_section $page 'Bring back what is missing' for_lab
        expect "the added image runs on all nodes" poll 330 runs_everywhere
        pods_s=$((SECONDS - began))
        expect "no action is needed" poll 150 status_has 'No action is needed'
}

# The machine has host2's address, and the VIP changes too.
other_site() {
        local address=${machine_address[host2]} new_vip=${vip%.*}.193

        machines_fresh host2
        downloads_give_digests host2
        cp "$off_site"/* "$lab_state/host2/root/root"
        on host2 sh -c 'echo host1 >/etc/hostname && hostname host1'
        type_line host2 "$(grep -o 'ip address add .*' "$lab_source/docs/$page" | for_lab)"
        type_section $page 'Restore on a new machine' on_host2
        printf '%s %s\n' "${machine_address[host1]}" "$address" "$vip/$prefix" "$new_vip/$prefix" >"$lab_state/host2/root/root/mapping"
        type_line host2 'triarch cluster readdress /root/mapping'
        on host2 ip address delete "${machine_address[host1]}/$prefix" dev host0
        expect "at another site, the new VIP serves the Secret" poll 60 k --server "https://$new_vip:6443" get secret drill
}

on_host2() {
        for_lab | sed 's/^host1#/host2#/'
}

[ "$page_version" ] || die "failed to find the page's Kubernetes version"
use_bare_machines
downloads_start "$kube_minor"
create_cluster
keep_copies
container=$(worker_container)
lose_masters
began=$SECONDS
restore
bring_back
say "=== the drill: the API after $api_s s, and three masters with all pods after $pods_s s"
expect "etcd has three voters" [ "$(voters)" = "${machines[*]}" ]
expect "all nodes are Ready" nodes_ready "${machines[@]}" "$worker"
expect "the Secret is back" [ "$(k get secret drill -o 'jsonpath={.data.value}' | base64 -d)" = kept ]
expect "the worker's pod has kept running" [ "$(worker_container)" = "$container" ]
expect "the recovered cluster has a copy on the share" on host1 sh -c 'ls /mnt/backup/triarch/host1-*'
other_site
finish
