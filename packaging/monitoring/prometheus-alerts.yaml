# Prometheus alerting rules for triarch. They expect one scrape job per cluster, whose name begins with "triarch".
# With a certificateValidityPeriod below one year, replace the 30 days of TriarchCertificateExpiring with a twelfth of that period.
groups:
- name: triarch
  rules:
  - alert: TriarchClockWrong
    expr: max by (job, member, reference) (triarch_wrong_clock_seconds)
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "The clock of {{ $labels.member }} is off by {{ $value | humanizeDuration }} (reference: {{ $labels.reference }})."
      description: "`triarch status` on any master prints the command that corrects it."
  - alert: TriarchWorkerClockWrong
    expr: max by (job, node) (triarch_node_findings{check="Clock"})
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "The clock of {{ $labels.node }} is off by more than a minute."
      description: "`triarch status` there prints the command that corrects it."
  - alert: TriarchQuorumLost
    expr: max by (job) (triarch_etcd_has_leader) == 0
    for: 30s
    labels: {severity: critical}
    annotations:
      summary: "etcd has no leader on any master."
      description: "Start or reconnect the other masters. If they are permanently lost, see `triarch recover --help`."
  - alert: TriarchVIPWithoutOwner
    expr: sum by (job, vip) (triarch_vip_state{state="active"}) == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "No master holds the VIP {{ $labels.vip }}."
      description: "Run `triarch status` on any master."
  - alert: TriarchVIPUnusable
    expr: max by (job) (triarch_vip_unusable) == 1
    for: 30s
    labels: {severity: critical}
    annotations:
      summary: "Clients cannot use the API server through the VIP, and no other master can take over."
      description: "Run `triarch status` on any master."
  - alert: TriarchVIPWithSeveralOwners
    expr: sum by (job, vip) (triarch_vip_state{state="active"}) > 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "Several masters hold the VIP {{ $labels.vip }}."
      description: "Check the network between the masters."
  - alert: TriarchVIPConflict
    # The counter covers a host that announces the VIP, but does not answer probes.
    expr: >-
      max by (job, vip, mac) (triarch_vip_conflict_info)
      or (increase(triarch_vrrp_conflicts_total[10m]) > 0 unless on (job) max_over_time(triarch_vip_conflict_info[11m]))
    labels: {severity: critical}
    annotations:
      summary: "Another host answers for the VIP {{ $labels.vip }}."
      description: >-
        {{ if $labels.mac }}Remove the address from the host with the MAC address {{ $labels.mac }}.
        {{- else }}`journalctl -u triarch-agent` on {{ $labels.instance }} names that host.{{ end }}
  - alert: TriarchMasterUnreachable
    expr: max by (job, member) (triarch_member_session) == 0
    for: 30s
    labels: {severity: warning}
    annotations:
      summary: "No other master can reach {{ $labels.member }}."
      description: "Check its power, network and triarch-agent.service."
  - alert: TriarchNodeFinding
    expr: max by (job, node, check) (triarch_node_findings{check!="Clock"}) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "The check {{ $labels.check }} has a finding on {{ $labels.node }}."
      description: "`triarch status` on a master prints the consequence and the remedy."
  - alert: TriarchNodeUnreachable
    expr: max by (job, node, evidence, action) (triarch_node_failure_info{evidence=~"probe.*"})
    for: 30s
    labels: {severity: warning}
    annotations:
      summary: "The node {{ $labels.node }} does not answer. Evidence: {{ $labels.evidence }}. Action: {{ $labels.action }}."
      description: "Check its power and network, and run `triarch status` on any master."
  - alert: TriarchNodeNotReady
    expr: |
      max by (job, node) (triarch_node_failure_info{evidence="condition"})
      unless on (job, node) triarch_node_failure_info{evidence=~"probe.*"}
      unless on (job, node) triarch_node_findings{check="Clock"}
      unless on (job, node) label_replace(triarch_wrong_clock_seconds, "node", "$1", "member", "(.*)")
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "The node {{ $labels.node }} is not ready."
      description: "Run `kubectl describe node {{ $labels.node }}`."
  - alert: TriarchNodesNotWatched
    expr: triarch_nodes_watched == 0 unless on (job, instance) triarch_clock_in_doubt == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} does not watch the nodes, so it cannot vote on a failure."
      description: "Read `journalctl -u triarch-dns` there."
  - alert: TriarchServiceAddressWithoutOwner
    expr: |
      max by (job, address, service) (triarch_service_address_info{service!="",owner=""})
      unless on (job, address) triarch_service_address_active == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "No master holds the address {{ $labels.address }} of the Service {{ $labels.service }}."
      description: "Run `triarch services` on any master."
  - alert: TriarchAgentDown
    expr: up{job=~"triarch.*"} == 0
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: "Prometheus cannot scrape the agent on {{ $labels.instance }}."
      description: "Check the machine, triarch-agent.service and the firewall."
  - alert: TriarchWrongClusterData
    expr: triarch_cluster_identity{result!~"verified|unverified|unrecorded"} == 1
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} does not have this cluster's data ({{ $labels.result }}), and holds no address."
      description: "Check etcd's disk there. `triarch status` on that master shows the next step."
  - alert: TriarchMasterUnhealthy
    expr: triarch_class{class="healthy"} == 0 unless on (job, instance) triarch_clock_in_doubt == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} is degraded or failed."
      description: "Run `triarch status` there to see the failing check."
  - alert: TriarchComponentWithoutLeader
    expr: max by (job, component) (triarch_component_has_leader) == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.component }} has no leader on any master."
      description: "Run `triarch status` on any master."
  - alert: TriarchComponentUnhealthy
    expr: max by (job, instance, component) (triarch_component_state{state!~"healthy|unknown"}) unless on (job, instance) triarch_clock_in_doubt == 1
    for: 3m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.component }} does not work on {{ $labels.instance }}."
      description: "Run `triarch status` on any master."
  - alert: TriarchMasterNotRegistered
    expr: max by (job, instance) (triarch_node_registration{state!~"complete|unknown"})
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "The Node of {{ $labels.instance }} is missing, or lacks its role label."
      description: "Run `triarch status` on any master."
  - alert: TriarchNoFailureTolerance
    # Without a VIP, or with plain VRRP, no agent knows the tolerance. The second part then counts the working servers.
    expr: |
      max by (job) (triarch_failure_tolerance) == 0
      and count by (job) (count by (job, member) (triarch_member_session)) >= 3
      or (
        sum by (job) (triarch_etcd_has_leader) <= floor(count by (job) (up) / 2) + 1
        or sum by (job) (triarch_check_ok{check="apiServer"}) <= 1
      ) and count by (job) (up) >= 3 unless on (job) triarch_member_session
    for: 30m
    labels: {severity: critical}
    annotations:
      summary: "The control plane cannot tolerate the failure of another master."
      description: "Run `triarch status` on any master, and repair or replace the master that it names."
  - alert: TriarchVIPFlapping
    expr: sum by (job, vip) (increase(triarch_vip_became_active_total[15m])) > 10
    labels: {severity: warning}
    annotations:
      summary: "The VIP {{ $labels.vip }} has moved more than 10 times in 15 minutes."
      description: "The timeline of the status page shows the reasons."
  - alert: TriarchAgentDelayed
    expr: increase(triarch_vip_guard_removals_total[10m]) > 0 or increase(triarch_vrrp_late_total[10m]) > 0
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} does not schedule its agent in time."
      description: "Look for a paused virtual machine or an overloaded hypervisor."
  - alert: TriarchAuthenticationFailing
    expr: sum by (job, instance) (rate(triarch_sealed_refused_total{reason=~"key|tag|stranger"}[2m])) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} keeps rejecting VIP datagrams."
      description: "A master has a wrong VIP key, or a removed master is still running. Run `triarch vip status` there."
  - alert: TriarchEtcdNearQuota
    expr: triarch_etcd_size_bytes / triarch_etcd_quota_bytes > 0.8
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "The etcd database on {{ $labels.instance }} is above 80% of its quota."
      description: "Run `triarch status` to see whether to defragment it or to raise the quota."
  - alert: TriarchCertificateExpiring
    expr: min by (job, instance) (triarch_certificate_expiry_timestamp_seconds) - time() < 30 * 86400
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "A certificate on {{ $labels.instance }} expires within 30 days or is unreadable."
      description: "Run `triarch certs check-expiration` there."
  - alert: TriarchCAExpiring
    expr: min by (job, name) (triarch_certificate_expiry_timestamp_seconds{name=~"ca|etcd-ca|front-proxy-ca"}) - time() < 365 * 86400
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "The CA {{ $labels.name }} expires within a year."
      description: "Run `triarch certs rotate-ca --same-key` on a master."
  - alert: TriarchCertificateCheckStopped
    expr: time() - triarch_certificates_checked_timestamp_seconds > 2 * 86400 unless on (job, instance) triarch_clock_in_doubt == 1
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "The daily certificate check on {{ $labels.instance }} has stopped."
      description: "Read `journalctl -u triarch-certs` there."
  - alert: TriarchSnapshotOverdue
    expr: triarch_snapshot_age_seconds > 2 * 86400 unless on (job, instance) triarch_clock_in_doubt == 1
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "The newest snapshot on {{ $labels.instance }} is more than two days old."
      description: "Read `journalctl -u triarch-snapshot` there."
  - alert: TriarchSnapshotMissing
    expr: triarch_snapshot_timestamp_seconds == 0 and triarch_uptime_seconds > 2 * 86400
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} has been running for two days without a daily snapshot."
      description: "Read `journalctl -u triarch-snapshot` there."
  - alert: TriarchRolloutHalted
    expr: max by (job) (triarch_rollout_state{state="halted"}) == 1
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "A rollout has failed and waits for the operator."
      description: "`triarch status` shows the cause, and how to retry or roll back."
  - alert: TriarchRolloutSlow
    expr: max by (job) (triarch_rollout_state{state=~"running|rolling_back"}) == 1
    for: 3h
    labels: {severity: warning}
    annotations:
      summary: "A rollout has been running for three hours."
      description: "`triarch status` shows what it is waiting for."
  - alert: TriarchMaintenanceHalted
    expr: max by (job) (triarch_maintenance_halted) == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "A master failed to roll back a step and keeps the maintenance lock."
      description: "Run `triarch maintenance status`."
