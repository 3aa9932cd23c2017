# Pods without limits that exhaust a resource of a master with 2 GB and its own kernel; sourced after vm.sh.
#
#   PODS  the pods to run (default: "memory cpu forks disk")
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of lib.sh, cluster.sh and vm.sh
vm_memory=2G
read -ra pressure_pods <<<"${PODS:-memory cpu forks disk}"

# The leak is 18 MB a second. It has several processes, because User-mode Linux needs a mapping of the host for each page of one.
declare -A pressure_script=(
        [memory]='while :; do dd if=/dev/zero bs=18M count=1 | sleep 9999 & sleep 1; done'
        [cpu]='for i in 1 2 3 4 5 6 7 8; do while :; do :; done & done; wait'
        [forks]='(while :; do sleep 9999 & done); while :; do :; done'
        [disk]='dd if=/dev/zero of=/data/file bs=1M; sleep 9999'
)
declare -A pressure_seconds=([memory]=150 [cpu]=60 [forks]=150 [disk]=150)

# On the first boot, the page cache of the programs counts for containerd, which unpacked them. Afterwards it counts for the pods.
pressure_reboot() {
        on host1 sync
        power_cycle host1
        expect_working_master host1
}

pressure_start() { # POD
        k apply -f - >/dev/null <<END
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: lab.invalid/busybox:1
    command: [sh, -c, "${pressure_script[$1]}"]
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, emptyDir: {}}]
END
}

# Prints the names and PIDs of the control plane's programs and of triarch's permanent services.
vital_processes() {
        # shellcheck disable=SC2016
        on host1 sh -c 'grep -sE "^(etcd|kube-(api|con|sch).*)$" /proc/[0-9]*/comm | awk -F "[/:]" "{ print \$5, \$3 }"
                for unit in agent watch reconcile dns; do echo triarch-$unit $(systemctl show --value -p MainPID triarch-$unit); done' | sort
}

# A condition has no taint while the controller manager restarts, but the kubelet rejects pods all the same.
has_no_pressure() {
        [ "$(k --request-timeout 10s get node host1 -o 'jsonpath={.spec.taints}{.status.conditions[?(@.status=="True")].type}' 2>&1)" = Ready ]
}

# A pod that the kubelet has rejected is also "Failed", but has no container.
has_started() { # POD
        [[ $(k --request-timeout 10s get pod "$1" -o 'jsonpath={.status.phase} {.status.containerStatuses[0].name}') == @(Running|Failed)\ main ]]
}

# Runs a pod under a client that writes once a second. Sets failed_writes, restarted, outcome, and row, which has all figures.
pressure_measure() { # POD
        local writes=$lab_out/writes-$1.log before

        require host1 "the master accepts pods" has_no_pressure
        # The disk is in the host's memory. Allocated blocks take none of it.
        # shellcheck disable=SC2016
        [ "$1" != disk ] || on host1 sh -c 'fallocate -l $(($(df --output=avail / | tail -n 1) - 4000000))K /root/ballast'
        before=$(vital_processes)
        pressure_start "$1"
        require host1 "the pod \"$1\" has started" has_started "$1"
        "$lab_dir/timed_writer.py" "$kubeconfig" "${pressure_seconds[$1]}" >"$writes"
        failed_writes=$(grep -c ^failed "$writes" || true)
        outcome=$(k --request-timeout 20s get pod "$1" -o 'jsonpath={.status.phase} {.status.reason} {..lastState.terminated.reason}' | xargs) ||
                outcome=unknown
        require host1 "the pod is deleted" k --request-timeout 20s delete pod "$1" --ignore-not-found --timeout 60s
        on host1 rm -f /root/ballast
        restarted=$(comm -23 <(echo "$before") <(vital_processes) | cut -d' ' -f1 | xargs)
        row="$1: $failed_writes of $(wc -l <"$writes") writes failed, the slowest took $(cut -d' ' -f2 "$writes" | sort -n | tail -n 1) s;"
        row+=" restarted: ${restarted:-nothing}; the pod: $outcome"
}
