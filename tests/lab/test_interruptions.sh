#!/bin/bash
# Jobs whose program exits with status 0 on SIGTERM run again after a reboot, also without the API, and after a drain. At a reboot,
# the node agents stop after them. lab/reboot has the clients of a node that reboots, and lab/vm_reboot has a real kernel.
# Step of lab/setup
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

namespace=interruptions
# The first run never ends by itself, and needs 2 s to stop. Any later run completes at once.
# shellcheck disable=SC2016
task='log() { echo "$0 $1" >>/log/events; }; ! grep -qs "^$0 start" /log/events || { log done; exit 0; };
      trap "log SIGTERM; sleep 2; log exit; exit 0" TERM; log start; sleep 86400 & wait'
# shellcheck disable=SC2016
daemon='trap "echo $0 SIGTERM >>/log/events; sleep 0.5; echo $0 exit >>/log/events; exit 0" TERM; sleep 86400 & wait'

container() { # NAME SCRIPT
        echo "{name: $1, image: 'lab.invalid/workload:1', command: [sh, -c, '$2', $1], volumeMounts: [{name: log, mountPath: /log}]}"
}

# A pod prefers the worker, and can also run on a master.
pod_spec() { # FIELDS
        echo "{$1, tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists}],
               volumes: [{name: log, hostPath: {path: /var/log/$namespace, type: DirectoryOrCreate}}],
               affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, preference: {matchExpressions: [
                 {key: kubernetes.io/hostname, operator: In, values: [$worker]}]}}]}}}"
}

job() { # NAME RESTART_POLICY FIELDS [POD_FIELDS]
        echo "---"
        echo "{apiVersion: batch/v1, kind: Job, metadata: {name: $1}, spec: {$3, template: {spec:
               $(pod_spec "restartPolicy: $2, ${4:-containers: [$(container "$1" "$task")]}")}}}"
}

daemon_set() { # NAME PRIORITY_CLASS
        echo "---"
        echo "{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: $1}, spec: {selector: {matchLabels: {app: $1}}, template: {
               metadata: {labels: {app: $1}}, spec: $(pod_spec "priorityClassName: '$2', nodeSelector: {kubernetes.io/hostname: $worker},
               containers: [$(container "$1" "$daemon")]")}}}"
}

create() { k -n "$namespace" create --validate=false -f - >/dev/null; }
events() { on "$1" sh -c "cat /var/log/$namespace/events 2>/dev/null || true"; } # NODE
all_events() { for name in "$worker" "${machines[@]}"; do events "$name"; done; }
have_started() { [ "$(events "$worker" | grep -c ' start$')" = "$1" ]; } # NUMBER

# Starts the Jobs on the worker. Wherever one runs again, it completes.
start_jobs() { # BACKOFF_LIMIT
        local name

        k -n "$namespace" delete jobs --all --cascade=background >/dev/null
        on "$worker" rm -f "/var/log/$namespace/events"
        for name in "${machines[@]}"; do
                printf '%s start\n' never on-failure patient setup | on "$name" install -D /dev/stdin "/var/log/$namespace/events"
        done
        {
                job never Never "backoffLimit: $1"
                job on-failure OnFailure "backoffLimit: $1"
                job patient Never "backoffLimit: $1, podReplacementPolicy: Failed"
                job setup Never "backoffLimit: $1" "initContainers: [$(container setup "$task")], containers: [$(container main true)]"
        } | create
        poll 120 have_started 4 || { workload_report; die "the Jobs do not start on $worker"; }
}

jobs_are() { # TEMPLATE VALUE: of all four
        [ "$(k -n "$namespace" get jobs -o "jsonpath={range .items[*]}$1,{end}")" = "$2,$2,$2,$2," ]
}

expect_reruns() { # EVENT
        local name

        expect "after $1, the Jobs complete" poll 120 jobs_are '{.status.succeeded}' 1
        k -n "$namespace" get pods -o wide
        for name in never on-failure patient setup; do
                expect "the Job $name had its time to stop, and ran again" \
                        [ "$(all_events | sed -n "/ start$/d; s/^$name //p" | xargs)" = "SIGTERM exit done" ]
        done
}

stopped_before() { # NAME_REGEX NAME
        events "$worker" | awk -v first="^($1) exit" -v second="$2 SIGTERM" '$0 == second { seen = 1 } $0 ~ first { n++; late += seen }
                END { exit !(seen && n && !late) }'
}

last_shutdown() { on "$worker" journalctl -q -b -1 -t triarch -u triarch-node-shutdown -o cat; }
agents_run() { [ "$(on "$worker" pgrep -fc '^sh -c trap .* (agent|critical)$')" = 2 ]; }
bare_pod_is() { [ "$(k -n "$namespace" get pod bare -o 'jsonpath={.status.phase}')" = "$1" ]; } # PHASE

# The kernel has no NFS server, and only the order of the unit matters.
start_nfs_server() {
        printf '%s\n' '[Service]' Type=oneshot RemainAfterExit=yes "ExecStop=/bin/sh -c 'echo nfs SIGTERM >>/var/log/$namespace/events'" |
                on "$worker" install -m 0644 /dev/stdin /run/systemd/system/nfs-server.service
        on "$worker" sh -c 'systemctl daemon-reload && systemctl start nfs-server'
}

reboot_with_api() {
        start_nfs_server
        start_jobs 0
        echo "{apiVersion: v1, kind: Pod, metadata: {name: bare}, spec:
               $(pod_spec "restartPolicy: Never, nodeName: $worker, containers: [$(container bare "$task")]")}" | create
        poll 60 have_started 5 && poll 60 bare_pod_is Running || { workload_report; die "the pod does not start on $worker"; }
        # The running kubelet has no inhibitor lock, as when logind allows less than this period. A new kubelet has no Lease.
        on "$worker" sh -c 'cp /var/lib/kubelet/config.yaml /root/ && echo "shutdownGracePeriod: 60s" >>/var/lib/kubelet/config.yaml'
        k -n kube-node-lease delete lease "$worker" --ignore-not-found >/dev/null
        machine_reboot "$worker"
        on "$worker" sh -c 'cp /root/config.yaml /var/lib/kubelet/ && systemctl restart kubelet'
        last_shutdown
        expect "a node without a Lease announces its shutdown" grep 'asked the masters' <(last_shutdown)
        expect "a DaemonSet stops after the applications" stopped_before 'never|on-failure|patient|setup|bare' agent
        expect "and a critical one after that" stopped_before agent critical
        expect "the node's NFS server stops after all pods" stopped_before '.*' nfs
        expect_reruns "a reboot"
        expect "none has counted a failure" jobs_are '{.status.failed}' ''
        expect "a pod without a controller has failed" poll 60 bare_pod_is Failed
        k -n "$namespace" delete pod bare --wait=false >/dev/null
}

reboot_without_api() {
        start_jobs 2
        poll 60 agents_run || die "the DaemonSets do not return"
        ip link set "vb-$worker" down
        machine_reboot "$worker"
        last_shutdown
        expect "the node had no API" grep 'failed to announce' <(last_shutdown)
        expect "a DaemonSet still stops after the applications" stopped_before 'never|on-failure|patient|setup' agent
        expect "and so does a critical one" stopped_before 'never|on-failure|patient|setup' critical
        expect_reruns "a reboot without the API"
}

drain() {
        poll 60 k wait --for condition=Ready --timeout 1s "node/$worker" || die "$worker is not ready"
        start_jobs 0
        run host1 node remove "$worker"
        expect "the worker is removed" exited 0
        expect_reruns "a drain"
        expect "none has counted a failure" jobs_are '{.status.failed}' ''
}

cluster_ensure
worker_boot
worker_join
k create namespace "$namespace" >/dev/null
k label namespace "$namespace" pod-security.kubernetes.io/enforce=privileged >/dev/null
{ daemon_set agent ''; daemon_set critical system-node-critical; } | create
poll 120 agents_run || { workload_report; die "the DaemonSets do not start"; }
reboot_with_api
reboot_without_api
drain
k delete namespace "$namespace" --wait=false >/dev/null
machine_wipe "$worker"
finish
