#!/bin/bash
# A plain `systemctl reboot` of a worker with its own kernel, where each container has a systemd scope. The worker leaves its Services
# before its pods stop. They stop as Kubernetes promises, the applications first, and return after the boot. Its Jobs run again.
# vm/reboot.yaml has the pods.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
vm_fallbacks='uml-sid tcg' # the guest is only a worker, and its pods use no Service
# shellcheck source=tests/lab/vm.sh
source "$lab_dir/vm.sh"
lab_enter "$@"
! lab_has_flannel || { say "The test needs the lab's own pod network."; exit 77; }

endpoint_events=$lab_out/$test_name.endpoints
order=$lab_out/$test_name.order
ready_nodes='{.endpoints[?(@.conditions.ready==true)].nodeName}{"\n"}' # with {range}, a watch prints only its first event

# The worker has its programs as if from packages. A bundle, or apt in the guest, would take minutes.
add_programs() { # ROOT
        local containerd units=$1/usr/lib/systemd/system

        printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$1/usr/sbin/policy-rc.d"
        # shellcheck disable=SC2016
        DEBIAN_FRONTEND=noninteractive unshare --mount-proc="$1/proc" --pid --fork chroot "$1" sh -c 'cd /root && yes "" | eval "$0"' \
                "$(readme_command 'apt install')"
        rm "$1/usr/sbin/policy-rc.d"
        containerd=$("$lab_source/tests/containerd" sid)
        cp -r "$containerd/etc/containerd" "$1/etc/"
        cp "$containerd"/usr/bin/* "$(kube_dir "$kube_minor")/kubelet" "$lab_state/layer.node/usr/sbin/runc" "$1/usr/bin/"
        install -D -t "$1/usr/lib/cni" "$lab_state"/layer.node/usr/lib/cni/{ptp,host-local,loopback}
        cp "$containerd/usr/lib/systemd/system/containerd.service" "$units/"
        sed '/^Requires=/d; s/ lab-node.service//' "$lab_dir/node/kubelet.service" >"$units/kubelet.service"
        install -D -m 0644 -t "$units/kubelet.service.d" "$lab_dir/node/10-kubeadm.conf"
        systemctl --quiet --root="$1" enable containerd.service
        mkdir -p "$1/etc/cni/net.d"
        sed "s/10.244.1.0/10.244.${worker#host}.0/" "$lab_state/host1/root/etc/cni/net.d/10-lab.conflist" >"$1/etc/cni/net.d/10-lab.conflist"
}

create_worker() {
        local images archive=$lab_state/worker-images.tar

        mapfile -t images < <(workstation_triarch config images list --kubernetes-version "$kube_version" | grep -E '/(pause|kube-proxy|coredns):')
        "$lab_dir/vm_images.py" "$archive" "$vm_tree/image" "$(kube_dir "$kube_minor")" "${images[@]}" lab.invalid/busybox:1
        vm_preinstall=add_programs vm_create "$worker" "images.tar=$archive"
        machine_boot "$worker"
        on "$worker" ctr -n k8s.io images import --local /root/images.tar
}

create_cluster() {
        local creation

        machines_fresh host1
        create_worker &>"$lab_out/$test_name.worker" &
        creation=$!
        run host1 init "${init_options[@]}" --schedule-on-masters
        [ "$status" = 0 ] || die "init has failed: $(cat "$log")"
        use_kubeconfig_of host1
        k apply -f "$lab_dir/vm/reboot.yaml" >/dev/null
        wait $creation || die "failed to create $worker: $(tail -n 20 "$lab_out/$test_name.worker")"
        type_in "$worker" "triarch join $(join_words host1 --worker) ${few_cpus[*]}"
}

boot_id() {
        on "$worker" cat /proc/sys/kernel/random/boot_id
}

# Prints "TIME NAME EVENT" for each event of the worker's pods in that boot.
pod_events() { # BOOT-ID
        on "$worker" sed -n "s/^$1 //p" /var/log/reboot/events
}

all_started() { # BOOT-ID
        [ "$(pod_events "$1" | awk '$3 == "start" { print $2 }' | sort -u | xargs)" = "agent child critical network quick slow storage" ]
}

both_jobs() { # BOOT-ID EVENT
        [ "$(pod_events "$1" | awk -v event="$2" '$3 == event { print $2 }' | sort | xargs)" = "never retry" ]
}

jobs_have_one_failure() {
        [ "$(k get jobs -o 'jsonpath={range .items[*]}{.status.succeeded}/{.status.failed} {end}')" = "1/1 1/1 " ]
}

# Prints the UID, phase, readiness and start time of each pod under test.
pod_states() {
        local ready=':status.conditions[?(@.type=="Ready")].status' started=':status.containerStatuses[0].state.running.startedAt'

        k get pods -A -l reboot --no-headers -o "custom-columns=:metadata.uid,:status.phase,$ready,$started" | sort
}

# Prints the UIDs of the ready pods. The start time rules out a status that the kubelet reported before the reboot.
ready_since() { # TIME
        pod_states | awk -v since="$(date -u -d "@$1" +%FT%TZ)" '$2 == "Running" && $3 == "True" && $4 ~ /^2/ && $4 >= since { print $1 }'
}

six_are_ready() { [ "$(ready_since 0 | wc -l)" = 6 ]; }
same_are_ready() { diff <(echo "$pods_before") <(ready_since "$restarted"); }

both_endpoints_are_ready() {
        [ "$(k get endpointslices -l kubernetes.io/service-name=quick -o "jsonpath={range .items[*]}$ready_nodes{end}" | xargs -n 1 | sort | xargs)" = \
                "host1 $worker" ]
}

no_pod_has_failed() {
        local selector=

        [ "$hypervisor" != uml-sid ] || selector='k8s-app!=kube-proxy'
        omits 'Error|Completed|Unknown|BackOff|Terminat' k get pods -A -l "$selector" --no-headers
}

# Prints "TIME endpoint ready|not-ready" for each change of the worker's endpoint.
watch_endpoint() {
        local nodes state previous=

        while read -r nodes; do
                state=ready
                [[ $nodes == *"$worker"* ]] || state=not-ready
                [ $state = "$previous" ] || echo "$EPOCHREALTIME endpoint $state"
                previous=$state
        done < <(k get endpointslices -l kubernetes.io/service-name=quick --watch -o "jsonpath=$ready_nodes" || true)
}

# The endpoint's events have the host's time, and the pods' events have the worker's.
clocks_agree() {
        local before=$EPOCHREALTIME guest

        guest=$(on "$worker" date +%s.%N)
        awk -v before="$before" -v guest="$guest" -v after="$EPOCHREALTIME" 'BEGIN { exit !(before <= guest && guest <= after) }'
}

happened() { # EVENT
        grep -q " $1\$" "$order"
}

# Both events have happened, and the second never before the first.
precedes() { # EVENT EVENT
        happened "$1" && happened "$2" && [ "$(sed -En "s/.* ($1|$2)\$/\1/p" "$order" | uniq | paste -sd ,)" = "$1,$2" ]
}

create_cluster
require "$worker" "the six pods are ready" six_are_ready
old_boot=$(boot_id)
require "$worker" "each of their processes has started" all_started "$old_boot"
require "$worker" "both Jobs are running" both_jobs "$old_boot" begin
require "$worker" "the Service has a ready endpoint on each node" both_endpoints_are_ready
require "$worker" "the worker has the host's time" clocks_agree
type_in "$worker" "uname -r; stat -fc %T /sys/fs/cgroup; systemctl list-units --no-legend 'cri-containerd-*.scope' | wc -l"
expect "the worker ($hypervisor) has cgroup v2, and a scope for each container and sandbox" said '^cgroup2fs$' '^([89]|[1-9][0-9])$'
pods_before=$(ready_since 0)
: >"$endpoint_events"
watch_endpoint >>"$endpoint_events" &
wait_until 30 grep -q ' ready$' "$endpoint_events" || die "the watch of the EndpointSlice has not started"

say "$worker# systemctl reboot"
requested=$EPOCHREALTIME
vm_reboot "$worker" || die "$worker has not shut down; its console is $lab_out/$worker.console"
restarted=$EPOCHREALTIME
vm_await_boot "$worker" || die "$worker did not boot; its console is $lab_out/$worker.console"
new_boot=$(boot_id)
on "$worker" journalctl -q -b "${old_boot//-/}" -o short-precise >"$lab_out/$test_name.journal" || fail "the journal of the previous boot is lost"
say "$worker# journalctl -b -1 -u triarch-node-shutdown"
on "$worker" journalctl -b "${old_boot//-/}" -u triarch-node-shutdown -o short-precise --no-pager || true

say "seconds after the command, at $(date -u -d "@$requested" +%T.%3N):"
{ pod_events "$old_boot"; cat "$endpoint_events"; echo "$restarted kernel restart"; } | sort -s -n -k 1,1 |
        awk -v from="$requested" -v to="$restarted" '$1 >= from && $1 <= to { printf "%8.2f %s %s\n", $1 - from, $2, $3 }' | tee "$order"
expect "the quick pod's endpoint is not ready before the pod gets SIGTERM" precedes "endpoint not-ready" "quick SIGTERM"
expect "and does not return during the shutdown" omits ' endpoint ready$' cat "$order"
expect "the slow pod's preStop hook completes before SIGTERM" precedes "slow preStop-done" "slow SIGTERM"
expect "its child process gets no SIGTERM" omits ' child SIGTERM$' cat "$order"
expect "it finishes by itself" precedes "slow SIGTERM" "slow exit"
for provider in storage agent critical network; do
        for application in quick slow never retry; do
                expect "the $provider pod gets SIGTERM after the $application pod has exited" precedes "$application exit" "$provider SIGTERM"
        done
done
expect "the critical DaemonSet stops after the other" precedes "agent exit" "critical SIGTERM"

expect "after the boot, each process starts again" poll 180 all_started "$new_boot"
expect "the same pods are running and ready" poll 90 same_are_ready
expect "the endpoint is back" poll 60 both_endpoints_are_ready
expect "both Jobs run again" poll 120 both_jobs "$new_boot" complete
expect "and count one failure, as after a drain" poll 60 jobs_have_one_failure
k delete jobs --all >/dev/null
expect "no pod has failed" poll 60 no_pod_has_failed
k get pods -A -o wide --field-selector "spec.nodeName=$worker"
finish
