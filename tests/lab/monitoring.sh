# A real Prometheus outside the cluster, with the manual's configuration and the package's rules; sourced after changes.sh.
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh, cluster.sh and changes.sh

monitoring_dir=$lab_out/monitoring # Prometheus's data outlasts the lab
monitoring_pids=()

# Starts a program in the client's network.
monitoring_spawn() { # NAME COMMAND...
        command -v "$2" >/dev/null || die "this test needs the Debian package $2"
        nsenter --net=/run/netns/client "${@:2}" </dev/null >"$monitoring_dir/$1.log" 2>&1 &
        monitoring_pids+=($!)
        disown
}

# Opts in as the manual says, and starts Prometheus. Only the rules' directory differs, and the intervals if one is given.
monitoring_start() { # [INTERVAL]
        edit host1 'agent["metrics"] = "0.0.0.0:7645"'
        run host1 config apply -f /root/F "${quickly[@]}"
        expect "config apply exposes the metrics" [ "$status" = 0 ]
        rm -rf "$monitoring_dir"
        mkdir "$monitoring_dir"
        cp "$lab_state"/host1/root/usr/share/triarch/{prometheus-alerts.yaml,alertmanager.yaml,grafana-dashboard.json} "$monitoring_dir"
        sed "s/15s/${1:-15s}/; s,/usr/share/triarch,$monitoring_dir," "$lab_source/docs/examples/monitoring/prometheus.yaml" >"$monitoring_dir/config.yaml"
        monitoring_spawn prometheus prometheus --config.file "$monitoring_dir/config.yaml" --storage.tsdb.path "$monitoring_dir/data" \
                --web.listen-address 127.0.0.1:9090
        cluster_settle
}

# Adds Alertmanager with the package's configuration, and the webhook that it names.
paging_start() {
        : >"$monitoring_dir/pages"
        monitoring_spawn pager python3 "$lab_dir/pager.py" listen "$monitoring_dir/pages"
        monitoring_spawn alertmanager prometheus-alertmanager --config.file "$monitoring_dir/alertmanager.yaml" \
                --storage.path "$monitoring_dir/alertmanager" --web.listen-address 127.0.0.1:9093 --cluster.listen-address ''
}

monitoring_stop() {
        kill "${monitoring_pids[@]}"
}

# prometheus_says PATTERN WORD...: the output of prometheus.py, which is kept in $monitoring_dir/said, matches.
prometheus_says() {
        on_client python3 "$lab_dir/prometheus.py" "${@:2}" >"$monitoring_dir/said" 2>&1 && grep -q "$1" "$monitoring_dir/said"
}

# page_has MACHINE PATTERN: the text of its status page, which is kept in $lab_out/status-page.html, matches.
page_has() {
        on "$1" python3 -c 'import sys, urllib.request; sys.stdout.buffer.write(urllib.request.urlopen("http://127.0.0.1:7645/").read())' \
                >"$lab_out/status-page.html" && sed 's/<[^>]*>/ /g' "$lab_out/status-page.html" | tr -s ' \n' ' ' | grep -E "$2"
}

monitoring_sees_health() { # MACHINE
        expect "the dashboard's queries have results" poll 60 prometheus_says 'have results' queries "$monitoring_dir/grafana-dashboard.json"
        sed 's/^/    /' "$monitoring_dir/said"
        expect "the page of $1 has the facts of all masters" poll 60 page_has "$1" \
                'can tolerate the failure of 1 master.*(Kubelet ok .* Certificates valid for .* Snapshot .* Kubernetes v1.*){3}Generation [0-9]+ is current'
        prometheus_says . alerts || true
        ! grep TriarchMasterUnreachable "$monitoring_dir/said" || fail "an alert reports a running master as unreachable"
}

monitoring_sees_loss() { # LOST SURVIVOR
        expect "TriarchMasterUnreachable fires for $1" poll 90 prometheus_says "TriarchMasterUnreachable: No other master can reach $1" alerts
        sed 's/^/    /' "$monitoring_dir/said"
        expect "and for no other master" [ "$(grep -c TriarchMasterUnreachable "$monitoring_dir/said")" = 1 ]
        expect "the page of $2 explains the failover" poll 30 page_has "$2" \
                "cannot tolerate the failure of another master $1 is unreachable.* Reason $1 became unreachable .*Unreachable for"
}
