#!/bin/bash
# A rollout, a worker's update and an automatic restart wait for a stopped kubelet, and the repair waits for a packaged mount unit.
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/damage.sh
source "$lab_dir/damage.sh"
lab_enter "$@"

has_setting() { # MACHINE
        on "$1" grep -q 'maxPods: 99' /var/lib/kubelet/config.yaml
}

worker_is_blocked() {
        grep "kubelet.service is stopped" <<<"$(on host3 triarch node list)"
}

rollout() {
        on host2 systemctl stop kubelet
        on "$worker" systemctl stop kubelet
        edit host1 'if all(d["kind"] != "KubeletConfiguration" for d in docs):
    docs.append({"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration"})
next(d for d in docs if d["kind"] == "KubeletConfiguration")["maxPods"] = 99'
        run host1 config apply -f /root/F "${quickly[@]}" --no-wait
        exited 0 || give_up "the change is refused"
        expect "the rollout waits for the master's kubelet" poll 120 told '"kubelet.service is stopped" in host2["why"]'
        expect "which stays stopped" has_ended host2 kubelet
        on host2 systemctl start kubelet
        expect "and continues after its start" poll 120 has_setting host2
        expect "the worker is blocked" poll 120 worker_is_blocked
        expect "and its kubelet stays stopped" has_ended "$worker" kubelet
        on "$worker" systemctl start kubelet
        expect "the lock is free" poll 120 lock_is_free host1
}

late_disk() {
        local old

        old=$(member_id host2 host1)
        # shellcheck disable=SC2016 # for the machine's shell
        on host2 sh -ec 'systemctl stop kubelet
                kill -KILL $(ss -Hltnp "( sport = :2380 or sport = :6443 )" | grep -oP "pid=\K\d+")
                flock /var/lib/etcd/member/snap/db mv /var/lib/etcd /mnt/pool'
        expect_status host2 'kubelet.service is stopped, so nothing is repaired'
        run host2 master repair --automatic
        expect "the automatic repair waits for the kubelet" exited 0 'Nothing was changed'
        printf '%s\n' '[Mount]' What=/mnt/pool Where=/var/lib/etcd Options=bind | on host2 install -m 0644 /dev/stdin /usr/lib/systemd/system/var-lib-etcd.mount
        on host2 sh -ec 'mkdir -m 700 /var/lib/etcd; systemctl daemon-reload; systemctl start kubelet'
        expect_status host2 '/mnt/pool is not mounted.*Mount /var/lib/etcd'
        run host2 master repair --automatic
        expect "the automatic repair waits for the disk" exited 0 'Nothing was changed: mount /var/lib/etcd'
        on host2 sh -ec 'systemctl start var-lib-etcd.mount; systemctl restart kubelet'
        cluster_settle
        expect "the member is the same" [ "$(member_id host2 host1)" = "$old" ]
}

automatic_restart() {
        local scheduler

        scheduler=$(container host1 kube-scheduler)
        on host1 sh -ec 'systemctl stop kubelet; touch /etc/kubernetes/scheduler.conf; systemctl restart triarch-upkeep'
        expect "a restart waits for the kubelet" poll 60 told '"kubelet.service is stopped" in host1["why"]'
        expect "the scheduler still runs" [ "$(container host1 kube-scheduler)" = "$scheduler" ]
        on host1 systemctl start kubelet
        expect "and is restarted after the kubelet's start" poll 120 restarted host1 kube-scheduler "$scheduler"
}

cluster_ensure
worker_boot
worker_join
worker_syncs_often
for case in rollout late_disk automatic_restart; do
        say "$case"
        "$case"
done
expect "the worker has caught up" poll 180 has_setting "$worker"
finish
