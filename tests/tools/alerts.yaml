# promtool's tests of the packaged alerting rules: each alert is quiet at first, and then fires for exactly one series.
# alert_timelines.py has whole faults.
rule_files: [../../packaging/monitoring/prometheus-alerts.yaml]
evaluation_interval: 1m
tests:
- interval: 4m
  input_series:
  - {series: 'triarch_wrong_clock_seconds{job="triarch",instance="host1",member="host3",reference="majority"}', values: _ 600x30}
  - {series: 'triarch_clock_in_doubt{job="triarch",instance="host3"}', values: 0 1x30}
  - {series: 'triarch_class{job="triarch",instance="host3",class="healthy"}', values: 1 0x30}
  - {series: 'triarch_snapshot_age_seconds{job="triarch",instance="host3"}', values: 0 63115200x30}
  - {series: 'triarch_node_findings{job="triarch",instance="host1",node="host4",check="Clock"}', values: _ 1x30}
  - {series: 'triarch_node_failure_info{job="triarch",instance="host1",node="host4",evidence="condition"}', values: _ 1x30}
  alert_rule_test:
  - {alertname: TriarchClockWrong, eval_time: 3m}
  - {alertname: TriarchWorkerClockWrong, eval_time: 3m}
  promql_expr_test: # and no alert for the effects
  - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
    eval_time: 100m
    exp_samples:
    - {labels: '{alertname="TriarchClockWrong",job="triarch",member="host3",node="host3",reference="majority"}', value: 1}
    - {labels: '{alertname="TriarchWorkerClockWrong",job="triarch",node="host4"}', value: 1}
- interval: 1m
  input_series:
  - {series: 'up{job="triarch",instance="host1"}', values: 1x15}
  - {series: 'triarch_node_findings{job="triarch",instance="host1",node="host4",check="Swap"}', values: 1x12 stale}
  - {series: 'triarch_node_findings{job="triarch",instance="host2",node="host4",check="Swap"}', values: 1x12 stale}
  alert_rule_test:
  - {alertname: TriarchNodeFinding, eval_time: 9m}
  - alertname: TriarchNodeFinding
    eval_time: 11m
    exp_alerts:
    - exp_labels: {job: triarch, node: host4, check: Swap, severity: warning}
      exp_annotations:
        summary: The check Swap has a finding on host4.
        description: "`triarch status` on a master prints the consequence and the remedy."
        runbook_url: file:///usr/share/doc/triarch/docs/reference/host-changes.md#remedies
  - {alertname: TriarchNodeFinding, eval_time: 14m}
- interval: 1m
  input_series:
  - {series: 'triarch_info{job="triarch",instance="a",node="host1"}', values: 1x20}
  - {series: 'triarch_info{job="triarch",instance="b",node="host2"}', values: 1x20}
  - {series: 'triarch_info{job="triarch",instance="c",node="host3"}', values: 1x20}
  - {series: 'triarch_subject_unknown{job="triarch",instance="a",subject="clocks"}', values: 1x20}
  - {series: 'triarch_subject_unknown{job="triarch",instance="b",subject="rollout"}', values: 1x20}
  - {series: 'triarch_node_findings{job="triarch",instance="b",node="host2",check="Service-triarch-watch"}', values: 1x20}
  - {series: 'triarch_subject_unknown{job="triarch",instance="c",subject="etcdSpace"}', values: 1x20}
  - {series: 'triarch_class{job="triarch",instance="c",class="healthy"}', values: 0x20}
  alert_rule_test:
  - {alertname: TriarchCheckUnknown, eval_time: 14m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchCheckUnknown",alertstate="firing"})
    eval_time: 17m
    exp_samples: [{labels: '{job="triarch",subject="clocks"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_etcd_has_leader{job="triarch",instance="host1"}', values: 0x10}
  - {series: 'triarch_etcd_has_leader{job="triarch",instance="host2"}', values: 1x4 0x5}
  alert_rule_test:
  - {alertname: TriarchQuorumLost, eval_time: 4m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchQuorumLost",alertstate="firing"})
    eval_time: 6m
    exp_samples: [{labels: '{job="triarch"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_vip_state{job="triarch",instance="host1",vip="10.0.0.9",state="active"}', values: 1 0 1 1 0x6}
  - {series: 'triarch_vip_state{job="triarch",instance="host1",vip="10.0.0.9",state="backup"}', values: 0 1 0 0 1x6}
  alert_rule_test:
  - {alertname: TriarchVIPWithoutOwner, eval_time: 1m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchVIPWithoutOwner",alertstate="firing"})
    eval_time: 6m
    exp_samples: [{labels: '{job="triarch",vip="10.0.0.9"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_vip_state{job="triarch",instance="host1",vip="10.0.0.9",state="active"}', values: 1x10}
  - {series: 'triarch_vip_state{job="triarch",instance="host2",vip="10.0.0.9",state="active"}', values: 0 1 0 0 1x6}
  alert_rule_test:
  - {alertname: TriarchVIPWithSeveralOwners, eval_time: 1m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchVIPWithSeveralOwners",alertstate="firing"})
    eval_time: 6m
    exp_samples: [{labels: '{job="triarch",vip="10.0.0.9"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_vip_unusable{job="triarch",instance="host1"}', values: 0 1 0 0 0 1x5}
  - {series: 'triarch_vip_unusable{job="triarch",instance="host2"}', values: 0x10}
  alert_rule_test:
  - {alertname: TriarchVIPUnusable, eval_time: 1m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchVIPUnusable",alertstate="firing"})
    eval_time: 6m
    exp_samples: [{labels: '{job="triarch"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_vrrp_conflicts_total{job="triarch",instance="host1",vip="10.0.0.9"}', values: 0+6x20 120x20}
  - {series: 'triarch_vip_conflict_info{job="triarch",instance="host1",vip="10.0.0.9",mac="02:00:00:00:00:04"}', values: _ 1x19 stale}
  alert_rule_test:
  - alertname: TriarchVIPConflict
    eval_time: 20m
    exp_alerts:
    - exp_labels: {job: triarch, vip: 10.0.0.9, mac: "02:00:00:00:00:04", severity: critical}
      exp_annotations:
        summary: Another host answers for the VIP 10.0.0.9.
        description: Remove the address from the host with the MAC address 02:00:00:00:00:04.
        runbook_url: file:///usr/share/doc/triarch/docs/troubleshooting.md#the-vip-moves-too-often
  - {alertname: TriarchVIPConflict, eval_time: 21m}
  - {alertname: TriarchVIPConflict, eval_time: 32m}
- interval: 1m
  input_series:
  - {series: 'triarch_vrrp_conflicts_total{job="triarch",instance="host1",vip="10.0.0.9"}', values: 3x4 4x5}
  alert_rule_test:
  - {alertname: TriarchVIPConflict, eval_time: 4m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchVIPConflict",alertstate="firing"})
    eval_time: 6m
    exp_samples: [{labels: '{job="triarch",instance="host1",vip="10.0.0.9"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_member_session{job="triarch",instance="host1",member="host2"}', values: 1x10}
  - {series: 'triarch_member_session{job="triarch",instance="host2",member="host1"}', values: 1x10}
  - {series: 'triarch_member_session{job="triarch",instance="host1",member="host3"}', values: 0x10}
  - {series: 'triarch_member_session{job="triarch",instance="host2",member="host3"}', values: 1x4 0x5}
  - {series: 'triarch_member_session{job="triarch",instance="host3",member="host1"}', values: 0x10}
  - {series: 'triarch_member_session{job="triarch",instance="host3",member="host2"}', values: 1x4 0x5}
  alert_rule_test:
  - {alertname: TriarchMasterUnreachable, eval_time: 4m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchMasterUnreachable",alertstate="firing"})
    eval_time: 6m
    exp_samples: [{labels: '{job="triarch",member="host3",node="host3"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'up{job="triarch-edge",instance="host1"}', values: 0 0 1 0x7}
  - {series: 'up{job="node",instance="host1"}', values: 0x10}
  alert_rule_test:
  - {alertname: TriarchAgentDown, eval_time: 1m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchAgentDown",alertstate="firing"})
    eval_time: 6m
    exp_samples: [{labels: '{job="triarch-edge",instance="host1",node="host1"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_class{job="triarch",instance="host1",class="healthy"}', values: 0x10}
  - {series: 'triarch_class{job="triarch",instance="host2",class="failed"}', values: 0x10}
  alert_rule_test:
  - {alertname: TriarchMasterUnhealthy, eval_time: 4m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchMasterUnhealthy",alertstate="firing"})
    eval_time: 6m
    exp_samples: [{labels: '{job="triarch",instance="host1",node="host1",class="healthy"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_failure_tolerance{job="triarch",instance="host1"}', values: 0x40}
  - {series: 'triarch_member_session{job="triarch",instance="host1",member="host2"}', values: 1x40}
  - {series: 'triarch_member_session{job="triarch",instance="host2",member="host1"}', values: 1x40}
  - {series: 'triarch_member_session{job="triarch",instance="host1",member="host3"}', values: 0x40}
  - {series: 'triarch_member_session{job="triarch-two",instance="host1",member="host2"}', values: 1x40}
  - {series: 'triarch_failure_tolerance{job="triarch-two",instance="host1"}', values: 0x40}
  - {series: 'triarch_failure_tolerance{job="triarch-single",instance="host9"}', values: 0x40}
  alert_rule_test:
  - {alertname: TriarchNoFailureTolerance, eval_time: 29m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchNoFailureTolerance",alertstate="firing"})
    eval_time: 31m
    exp_samples: [{labels: '{job="triarch"}', value: 1}]
- interval: 1m  # behind a load balancer
  input_series:
  - {series: 'up{job="triarch-etcd",instance="host1"}', values: 1x80}
  - {series: 'up{job="triarch-etcd",instance="host2"}', values: 1x80}
  - {series: 'up{job="triarch-etcd",instance="host3"}', values: 1x39 0x40}
  - {series: 'triarch_etcd_has_leader{job="triarch-etcd",instance="host1"}', values: 1x80}
  - {series: 'triarch_etcd_has_leader{job="triarch-etcd",instance="host2"}', values: 1x80}
  - {series: 'triarch_etcd_has_leader{job="triarch-etcd",instance="host3"}', values: 1x39 stale}
  - {series: 'up{job="triarch-api",instance="host1"}', values: 1x80}
  - {series: 'up{job="triarch-api",instance="host2"}', values: 1x80}
  - {series: 'up{job="triarch-api",instance="host3"}', values: 1x80}
  - {series: 'triarch_check_ok{job="triarch-api",instance="host1",check="apiServer"}', values: 1x80}
  - {series: 'triarch_check_ok{job="triarch-api",instance="host2",check="apiServer"}', values: 1x39 0x40}
  - {series: 'up{job="triarch-single",instance="host1"}', values: 1x80}
  - {series: 'triarch_etcd_has_leader{job="triarch-single",instance="host1"}', values: 1x80}
  alert_rule_test:
  - {alertname: TriarchNoFailureTolerance, eval_time: 69m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchNoFailureTolerance",alertstate="firing"})
    eval_time: 71m
    exp_samples: [{labels: '{job="triarch-etcd"}', value: 1}, {labels: '{job="triarch-api"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_vip_became_active_total{job="triarch",instance="host1",vip="10.0.0.9"}', values: 0+1x10}
  - {series: 'triarch_vip_became_active_total{job="triarch",instance="host2",vip="10.0.0.9"}', values: 0+1x10}
  alert_rule_test:
  - {alertname: TriarchVIPFlapping, eval_time: 3m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchVIPFlapping",alertstate="firing"})
    eval_time: 7m
    exp_samples: [{labels: '{job="triarch",vip="10.0.0.9"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_vrrp_late_total{job="triarch",instance="host1"}', values: 3x4 4x5}
  - {series: 'triarch_vip_guard_removals_total{job="triarch",instance="host1"}', values: 0x10}
  alert_rule_test:
  - {alertname: TriarchAgentDelayed, eval_time: 4m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchAgentDelayed",alertstate="firing"})
    eval_time: 6m
    exp_samples: [{labels: '{job="triarch",instance="host1",node="host1"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_sealed_refused_total{job="triarch",instance="host1",reason="stranger"}', values: 0 40x30}
  - {series: 'triarch_sealed_refused_total{job="triarch",instance="host2",reason="tag"}', values: 0x12 60+60x20}
  alert_rule_test:
  - {alertname: TriarchAuthenticationFailing, eval_time: 12m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchAuthenticationFailing",alertstate="firing"})
    eval_time: 26m
    exp_samples: [{labels: '{job="triarch",instance="host2",node="host2"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_etcd_size_bytes{job="triarch",instance="host1"}', values: 79x20 81x20}
  - {series: 'triarch_etcd_quota_bytes{job="triarch",instance="host1"}', values: 100x41}
  alert_rule_test:
  - {alertname: TriarchEtcdNearQuota, eval_time: 20m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchEtcdNearQuota",alertstate="firing"})
    eval_time: 40m
    exp_samples: [{labels: '{job="triarch",instance="host1",node="host1"}', value: 1}]
- interval: 4m
  input_series:
  - {series: 'triarch_certificate_expiry_timestamp_seconds{job="triarch",instance="host1",name="apiserver"}', values: 2599200x60}
  - {series: 'triarch_certificate_expiry_timestamp_seconds{job="triarch",instance="host1",name="ca"}', values: 315360000x60}
  alert_rule_test:
  - {alertname: TriarchCertificateExpiring, eval_time: 2h}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchCertificateExpiring",alertstate="firing"})
    eval_time: 4h
    exp_samples: [{labels: '{job="triarch",instance="host1",node="host1"}', value: 1}]
- interval: 4m
  input_series:
  - {series: 'triarch_certificate_expiry_timestamp_seconds{job="triarch",instance="host1",name="etcd-ca"}', values: 31543200x60}
  - {series: 'triarch_certificate_expiry_timestamp_seconds{job="triarch",instance="host1",name="ca"}', values: 315360000x60}
  - {series: 'triarch_certificate_expiry_timestamp_seconds{job="triarch",instance="host1",name="apiserver"}', values: 8640000x60}
  alert_rule_test:
  - {alertname: TriarchCAExpiring, eval_time: 2h}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchCAExpiring",alertstate="firing"})
    eval_time: 4h
    exp_samples: [{labels: '{job="triarch",name="etcd-ca"}', value: 1}]
- interval: 4m
  input_series:
  - {series: 'triarch_certificates_checked_timestamp_seconds{job="triarch",instance="host1"}', values: -165600x60}
  alert_rule_test:
  - {alertname: TriarchCertificateCheckStopped, eval_time: 2h}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchCertificateCheckStopped",alertstate="firing"})
    eval_time: 4h
    exp_samples: [{labels: '{job="triarch",instance="host1",node="host1"}', value: 1}]
- interval: 4m
  input_series:
  - {series: 'triarch_snapshot_age_seconds{job="triarch",instance="host1"}', values: 165600+240x60}
  alert_rule_test:
  - {alertname: TriarchSnapshotOverdue, eval_time: 2h}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchSnapshotOverdue",alertstate="firing"})
    eval_time: 4h
    exp_samples: [{labels: '{job="triarch",instance="host1",node="host1"}', value: 1}]
- interval: 4m
  input_series:
  - {series: 'triarch_snapshot_timestamp_seconds{job="triarch",instance="host1"}', values: 0x60}
  - {series: 'triarch_uptime_seconds{job="triarch",instance="host1"}', values: 165600+240x60}
  - {series: 'triarch_snapshot_timestamp_seconds{job="triarch",instance="host2"}', values: 86400x60}
  - {series: 'triarch_uptime_seconds{job="triarch",instance="host2"}', values: 165600+240x60}
  alert_rule_test:
  - {alertname: TriarchSnapshotMissing, eval_time: 2h}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchSnapshotMissing",alertstate="firing"})
    eval_time: 4h
    exp_samples: [{labels: '{job="triarch",instance="host1",node="host1"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_rollout_state{job="triarch",instance="host1",state="running"}', values: 1x4 0x5}
  - {series: 'triarch_rollout_state{job="triarch",instance="host1",state="halted"}', values: 0x4 1x5}
  alert_rule_test:
  - {alertname: TriarchRolloutHalted, eval_time: 4m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchRolloutHalted",alertstate="firing"})
    eval_time: 7m
    exp_samples: [{labels: '{job="triarch"}', value: 1}]
- interval: 4m
  input_series:
  - {series: 'triarch_rollout_state{job="triarch",instance="host1",state="running"}', values: 1x30 0x30}
  - {series: 'triarch_rollout_state{job="triarch",instance="host1",state="rolling_back"}', values: 0x30 1x30}
  alert_rule_test:
  - {alertname: TriarchRolloutSlow, eval_time: 2h}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchRolloutSlow",alertstate="firing"})
    eval_time: 4h
    exp_samples: [{labels: '{job="triarch"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_maintenance_halted{job="triarch",instance="host1"}', values: 0x4 1x5}
  alert_rule_test:
  - {alertname: TriarchMaintenanceHalted, eval_time: 4m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchMaintenanceHalted",alertstate="firing"})
    eval_time: 7m
    exp_samples: [{labels: '{job="triarch"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_node_failure_info{job="triarch",instance="host1",node="w1",evidence="probe-and-lease",action="marked-not-ready"}', values: _x4 1x5}
  - {series: 'triarch_node_failure_info{job="triarch",instance="host2",node="w1",evidence="probe-and-lease",action="marked-not-ready"}', values: _x4 1x5}
  - {series: 'triarch_node_failure_info{job="triarch",instance="host1",node="w2",evidence="condition",action="none"}', values: 1x10}
  alert_rule_test:
  - {alertname: TriarchNodeUnreachable, eval_time: 4m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchNodeUnreachable",alertstate="firing"})
    eval_time: 6m
    exp_samples: [{labels: '{job="triarch",node="w1"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_node_failure_info{job="triarch",instance="host1",node="w1",evidence="probe-and-lease",action="marked-not-ready"}', values: 1x10}
  - {series: 'triarch_node_failure_info{job="triarch",instance="host2",node="w1",evidence="condition",action="none"}', values: 1x10}
  - {series: 'triarch_node_failure_info{job="triarch",instance="host1",node="w2",evidence="condition",action="none"}', values: 1x10}
  alert_rule_test:
  - {alertname: TriarchNodeNotReady, eval_time: 4m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchNodeNotReady",alertstate="firing"})
    eval_time: 6m
    exp_samples: [{labels: '{job="triarch",node="w2"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_component_has_leader{job="triarch",instance="host1",component="kube-scheduler"}', values: 0x10}
  - {series: 'triarch_component_has_leader{job="triarch",instance="host2",component="kube-scheduler"}', values: 1x4 0x5}
  - {series: 'triarch_component_has_leader{job="triarch",instance="host2",component="kube-controller-manager"}', values: 1x10}
  alert_rule_test:
  - {alertname: TriarchComponentWithoutLeader, eval_time: 4m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchComponentWithoutLeader",alertstate="firing"})
    eval_time: 6m
    exp_samples: [{labels: '{job="triarch",component="kube-scheduler"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_component_state{job="triarch",instance="host1",component="kube-scheduler",state="healthy"}', values: 1x10}
  - {series: 'triarch_component_state{job="triarch",instance="host2",component="kube-scheduler",state="unknown"}', values: 1x10}
  - {series: 'triarch_component_state{job="triarch",instance="host3",component="kube-scheduler",state="unhealthy"}', values: 1 1 stale}
  - {series: 'triarch_component_state{job="triarch",instance="host3",component="kube-scheduler",state="notRunning"}', values: _x2 1x8}
  alert_rule_test:
  - {alertname: TriarchComponentUnhealthy, eval_time: 5m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchComponentUnhealthy",alertstate="firing"})
    eval_time: 7m
    exp_samples: [{labels: '{job="triarch",instance="host3",node="host3",component="kube-scheduler"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_node_registration{job="triarch",instance="host1",state="complete"}', values: 1x10}
  - {series: 'triarch_node_registration{job="triarch",instance="host2",state="unknown"}', values: 1x10}
  - {series: 'triarch_node_registration{job="triarch",instance="host3",state="noLabel"}', values: 1x10}
  alert_rule_test:
  - {alertname: TriarchMasterNotRegistered, eval_time: 4m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchMasterNotRegistered",alertstate="firing"})
    eval_time: 6m
    exp_samples: [{labels: '{job="triarch",instance="host3",node="host3"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_nodes_watched{job="triarch",instance="host1"}', values: 1x15}
  - {series: 'triarch_nodes_watched{job="triarch",instance="host2"}', values: 1 0x14}
  alert_rule_test:
  - {alertname: TriarchNodesNotWatched, eval_time: 9m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchNodesNotWatched",alertstate="firing"})
    eval_time: 12m
    exp_samples: [{labels: '{job="triarch",instance="host2",node="host2"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_service_address_info{job="triarch",instance="host1",address="10.0.0.20",service="ns/a"}', values: 1x10}
  - {series: 'triarch_service_address_info{job="triarch",instance="host1",address="10.0.0.21"}', values: 1x10}
  - {series: 'triarch_service_address_info{job="triarch",instance="host1",address="10.0.0.22",service="ns/b",owner="host3"}', values: 1x10}
  - {series: 'triarch_service_address_active{job="triarch",instance="host2",address="10.0.0.20"}', values: 1x4 0x5}
  alert_rule_test:
  - {alertname: TriarchServiceAddressWithoutOwner, eval_time: 4m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchServiceAddressWithoutOwner",alertstate="firing"})
    eval_time: 7m
    exp_samples: [{labels: '{job="triarch",address="10.0.0.20",service="ns/a"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'triarch_cluster_identity{job="triarch",instance="host1",result="verified"}', values: 1x4 stale}
  - {series: 'triarch_cluster_identity{job="triarch",instance="host1",result="otherEtcd"}', values: _x5 1x5}
  - {series: 'triarch_cluster_identity{job="triarch",instance="host2",result="unverified"}', values: 1x10}
  alert_rule_test:
  - {alertname: TriarchWrongClusterData, eval_time: 4m}
  promql_expr_test:
  - expr: sum without (alertname, alertstate, severity) (ALERTS{alertname="TriarchWrongClusterData",alertstate="firing"})
    eval_time: 6m
    exp_samples: [{labels: '{job="triarch",instance="host1",node="host1",result="otherEtcd"}', value: 1}]
