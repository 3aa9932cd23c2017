#!/bin/bash
# With real kubelets, a reboot gives Jobs the outcome of a drain (net/jobs has the whole table), and completes none that is half done, also without the API.
# Other pods keep their results and logs, and the node agents stop last. lab/reboot has the clients of a node that reboots, and lab/vm_reboot has a real kernel.
# Step of lab/setup
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

namespace=interruptions
ignore='podFailurePolicy: {rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget}]}]}'

# The first run never ends by itself. It needs 2 s to stop, and logs "exit" if it gives up, or "done" if it has finished. Any later run completes at once.
task() { # LAST_EVENT STATUS
        # shellcheck disable=SC2016
        printf '%s %s' 'log() { echo "$0 $1" | tee -a /log/events; }; ! grep -qs "^$0 start" /log/events || { log again; exit 0; };' \
                "trap \"log SIGTERM; sleep 2; log $1; exit $2\" TERM; log start; sleep 86400 & wait"
}
# shellcheck disable=SC2016
daemon='trap "echo $0 SIGTERM >>/log/events; sleep 0.5; echo $0 exit >>/log/events; exit 0" TERM; sleep 86400 & wait'

container() { # NAME SCRIPT
        echo "{name: $1, image: 'lab.invalid/workload:1', command: [sh, -c, '$2', $1], volumeMounts: [{name: log, mountPath: /log}${mount:+, $mount}]}"
}

# A pod prefers the worker, and can also run on a master.
pod_spec() { # FIELDS
        echo "{$1, tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists}],
               volumes: [{name: log, hostPath: {path: /var/log/$namespace, type: DirectoryOrCreate}}${volume:+, $volume}],
               affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, preference: {matchExpressions: [
                 {key: kubernetes.io/hostname, operator: In, values: [$worker]}]}}]}}}"
}

job() { # NAME RESTART_POLICY FIELDS SCRIPT [POD_FIELDS]
        echo "---"
        echo "{apiVersion: batch/v1, kind: Job, metadata: {name: $1}, spec: {${3:+$3,} template: {spec:
               $(pod_spec "restartPolicy: $2, ${5:-containers: [$(container "$1" "$4")]}")}}}"
}

bare_pod() { # NAME RESTART_POLICY CONTAINERS
        echo "---"
        echo "{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: $(pod_spec "restartPolicy: $2, nodeName: $worker, containers: [$3]")}"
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

# Starts pods on the worker. Wherever a Job runs again, it completes.
start() { # NUMBER YAML
        local name

        k -n "$namespace" delete jobs --all --cascade=background >/dev/null
        on "$worker" rm -f "/var/log/$namespace/events"
        for name in "${machines[@]}"; do
                printf '%s start\n' default no-retry ignore patient on-failure setup |
                        on "$name" install -D /dev/stdin "/var/log/$namespace/events"
        done
        create <<<"$2"
        poll 120 have_started "$1" && poll 60 kubelet_has_reported || { workload_report; die "the pods do not start on $worker"; }
}

kubelet_has_reported() {
        ! k -n "$namespace" get pods --no-headers | grep -Eq 'Pending|ContainerCreating'
}

# Prints the condition, the number of failures, and the events after the first start.
outcome() { # JOB
        local ended='{.status.conditions[?(@.type=="Complete")].type}{.status.conditions[?(@.type=="Failed")].type}'

        echo "$(k -n "$namespace" get job "$1" -o "jsonpath=$ended failed={.status.failed}"): $(all_events | sed -n "/ start$/d; s/^$1 //p" | xargs)"
}
outcome_is() { [[ $(outcome "$1") =~ ^$2$ ]]; } # JOB REGEX
expect_job() { # EVENT JOB OUTCOME
        expect "$1: Job $2: $3" poll 120 outcome_is "$2" "$3"
        outcome_is "$2" "$3" || say "    it is $(outcome "$2")"
}

table_jobs() {
        job default Never '' "$(task exit 0)"
        job no-retry Never 'backoffLimit: 0' "$(task 'done' 0)"
        job ignore Never "backoffLimit: 0, $ignore" "$(task exit 143)"
        job patient Never 'podReplacementPolicy: Failed' "$(task 'done' 0)"
        job setup Never '' '' "initContainers: [$(container setup "$(task exit 0)")], containers: [$(container main true)]"
}

expect_table() { # EVENT
        expect_job "$1" default 'Complete failed=1: SIGTERM exit again'
        expect_job "$1" no-retry 'Failed failed=1: SIGTERM done'
        expect_job "$1" ignore 'Complete failed=: SIGTERM exit again'
        expect_job "$1" patient 'Complete failed=: SIGTERM done'
        expect_job "$1" setup 'Complete failed=1: SIGTERM exit again'
}

stopped_before() { # NAME_REGEX NAME
        events "$worker" | awk -v first="^($1) exit" -v second="$2 SIGTERM" '$0 == second { seen = 1 } $0 ~ first { n++; late += seen }
                END { exit !(seen && n && !late) }'
}

last_shutdown() { on "$worker" journalctl -q -b -1 -t triarch -u triarch-node-shutdown -o cat; }
agents_run() { [ "$(on "$worker" pgrep -fc '^sh -c trap .* (agent|critical)$')" = 2 ]; }
pod_is() { [ "$(k -n "$namespace" get pod "$1" -o 'jsonpath={.status.phase}')" = "$2" ]; } # NAME PHASE
ran_once() { [ "$(events "$worker" | sed -n "s/^$1 //p" | xargs)" = "$2" ]; }                # CONTAINER EVENTS

# The kernel has no NFS server, and only the order of the unit matters.
start_nfs_server() {
        printf '%s\n' '[Service]' Type=oneshot RemainAfterExit=yes "ExecStop=/bin/sh -c 'echo nfs SIGTERM >>/var/log/$namespace/events'" |
                on "$worker" install -m 0644 /dev/stdin /run/systemd/system/nfs-server.service
        on "$worker" sh -c 'systemctl daemon-reload && systemctl start nfs-server'
}

reboot_with_api() {
        start_nfs_server
        start 7 "$(
                table_jobs
                bare_pod bare Never "$(container bare "$(task 'done' 0)")"
                bare_pod pair OnFailure "$(container first "echo first done >>/log/events"), $(container second "$(task exit 1)")"
        )"
        # The running kubelet has no inhibitor lock, as when logind allows less than this period. A new kubelet has no Lease.
        on "$worker" sh -c 'cp /var/lib/kubelet/config.yaml /root/ && echo "shutdownGracePeriod: 60s" >>/var/lib/kubelet/config.yaml'
        k -n kube-node-lease delete lease "$worker" --ignore-not-found >/dev/null
        machine_reboot "$worker"
        on "$worker" sh -c 'cp /root/config.yaml /var/lib/kubelet/ && systemctl restart kubelet'
        last_shutdown
        expect "a node without a Lease announces its shutdown" grep 'asked the masters' <(last_shutdown)
        expect "a DaemonSet stops after the applications" stopped_before 'default|ignore|setup|second' agent
        expect "and a critical one after that" stopped_before agent critical
        expect "the node's NFS server stops after all pods" stopped_before '.*' nfs
        expect_table "a reboot"
        expect "a pod without a Job keeps its success" poll 60 pod_is bare Succeeded
        expect "and its log" grep -x 'bare done' <(on "$worker" sh -c "cat /var/log/pods/${namespace}_bare_*/bare/*.log" | cut -d ' ' -f 4-)
        expect "an interrupted container restarts" poll 60 pod_is pair Succeeded
        expect "but not the one that had finished" ran_once first 'done'
        k -n "$namespace" delete pod bare pair --wait=false >/dev/null
}

# The lab's containers have no scopes, so one stands in for them.
start_scope() {
        on "$worker" install /dev/stdin /run/scope <<-END
		#!/bin/sh
		trap 'pgrep -x containerd || echo scope after-runtime >>/var/log/$namespace/events; exit' TERM
		sleep 86400 & wait
	END
        on "$worker" systemd-run --quiet -p DefaultDependencies=no systemd-run --scope --unit cri-containerd-test sh /run/scope
        poll 30 on "$worker" systemctl -q is-active cri-containerd-test.scope || die "the scope does not start"
}

# The path of the hostPath volume makes it look like a network volume. Without scopes, systemd gives the other pods no time to exit.
reboot_without_api() {
        start 3 "$(
                job default Never '' "$(task exit 0)"
                job on-failure OnFailure '' '' "containers: [$(container first "echo first done >>/log/events"), $(container on-failure "$(task exit 0)")]"
                volume='{name: v, hostPath: {path: /run/volumes/kubernetes.io~nfs/v, type: DirectoryOrCreate}}' \
                        job volume Never '' '' "terminationGracePeriodSeconds: 3, nodeName: $worker, containers: [$(
                                mount='{name: v, mountPath: /v}' container volume "$(task exit 0)")]"
        )"
        poll 60 agents_run || die "the DaemonSets do not return"
        start_scope
        ip link set "vb-$worker" down
        machine_reboot "$worker"
        last_shutdown
        expect "the node had no API" grep 'failed to announce' <(last_shutdown)
        expect "systemd stops the containers after the runtime" ran_once scope after-runtime
        expect_job "without the API" default 'Complete failed=1: .*again'
        expect_job "without the API" on-failure 'Complete failed=: .*again'
        expect "without the API: a container that had finished does not run again" ran_once first 'done'
        expect_job "without the API" volume 'Complete failed=1: again'
}

drain() {
        poll 60 k wait --for condition=Ready --timeout 1s "node/$worker" || die "$worker is not ready"
        start 5 "$(table_jobs)"
        run host1 node remove "$worker"
        expect "the worker is removed" exited 0
        expect_table "a drain"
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
