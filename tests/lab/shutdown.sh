# The steps of a test of `triarch cluster shutdown`, on three masters and the worker; sourced after changes.sh.
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh, cluster.sh and workload.sh

shutdown_pods_run() {
        [ "$(k --request-timeout 5s get pods -l test=shutdown --no-headers | grep -c '1/1 *Running')" = 5 ]
}

queue_is_pending() {
        [ "$(k get pods -l app=queue -o 'jsonpath={.items[*].status.phase}')" = "Pending Pending" ]
}

# Prints the UID and the tolerations of the pod without a controller.
bare_pod() {
        k get pod bare -o 'jsonpath={.metadata.uid} {.metadata.annotations.triarch\.dev/toleration-seconds} {.spec.tolerations}'
}

tainted_are() { # NODE...
        local nodes

        nodes=$(k --request-timeout 5s get nodes --no-headers -o 'custom-columns=:metadata.name,:spec.taints[*].key') &&
                [ "$(awk '/triarch.dev\/shutdown/ { print $1 }' <<<"$nodes" | xargs)" = "$*" ]
}

status_begins() { # MASTER TEXT
        [[ $(on "$1" triarch status) == "$2"* ]]
}

# Starts the pods of shutdown.yaml, and cordons host3 as an operator would.
shutdown_prepare() {
        k apply -f - <"$lab_dir/shutdown.yaml" >/dev/null
        k cordon host3 >/dev/null
        poll 120 shutdown_pods_run || { workload_report; die "the pods of shutdown.yaml do not start"; }
        bare_before=$(bare_pod)
}

# Leaves the machines running.
shutdown_cluster() {
        on "$worker" rm -f /var/log/shutdown/order
        shown=12 run host1 cluster shutdown --yes
        expect "the shutdown succeeds, and names the pod without a controller" exited 0 '^Not stopped: pod default/bare '
        expect "its snapshot is valid" on host1 triarch snapshot check "$(sed -n 's/^Saved the snapshot //p' "$log")"
        expect "the database had its grace period, and the DaemonSet stopped after it" \
                [ "$(on "$worker" xargs -a /var/log/shutdown/order)" = "flushing flushed unmounted" ]
        expect "both pods of the ordered StatefulSet have a pending replacement" poll 60 queue_is_pending
        expect "no pod has started again" [ -z "$(on "$worker" pgrep -f '^sleep 1d' || true)" ]
        expect "the pod without a controller tolerates a late node" grep -qv tolerationSeconds <<<"$(bare_pod)"
        expect "status reports the shutdown" status_begins host2 "Cluster is shut down"
        expect "automatic maintenance is paused" told 's["paused"]'
}

expect_resumed() {
        expect "all nodes accept pods again" poll 300 tainted_are
        expect "the applications run" poll 180 shutdown_pods_run
        expect "the operator's cordon remains" [ "$(k get nodes --field-selector spec.unschedulable=true -o name)" = node/host3 ]
        expect "status reports no shutdown" poll 60 status_begins host2 "Control plane"
        expect "the pod without a controller is unchanged" [ "$(bare_pod)" = "$bare_before" ]
        expect "automatic maintenance is not paused" poll 60 told 'not s["paused"]'
}

# Undoes shutdown_prepare.
shutdown_clean_up() {
        k delete --wait=false -f - <"$lab_dir/shutdown.yaml" >/dev/null
        k uncordon host3 >/dev/null
}
