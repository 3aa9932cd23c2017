# Prometheus alerting rules for triarch. They expect one scrape job per cluster, whose name begins with "triarch".
# With a certificateValidityPeriod below one year, replace the 30 days of TriarchCertificateExpiring with a twelfth of that period.
#
# - An alert about one machine has its name in the label "node". alertmanager.yaml groups and inhibits by that label.
# - A missing series is not good news. The parts of a rule with triarch:alert:* keep the alert until there is evidence.
# - An alert must fire before those that it inhibits. Alertmanager's group_wait delays only the first alert about a machine.
# - Keep all rules in one group, and in this order: each uses the results of those before it.
groups:
- name: triarch
  rules:
  - record: triarch:target:scraped
    expr: |
      (group by (job, instance) ({__name__=~"triarch_.+"}) unless on (job, instance) up == 0)
      or group by (job, instance) (up{job=~"triarch.*"} == 1)
  # 1 if any other master reaches this one.
  - record: triarch:node:reachable
    expr: max by (job, node) (label_replace(triarch_member_session, "node", "$1", "member", "(.*)"))
  # Each target with its node name, and the time at which Prometheus last had it. The name outlasts the agent, and is the
  # instance until the first scrape. A target that service discovery has dropped stays for seven days, unless the other
  # agents no longer count it as a member.
  - record: triarch:target:listed_timestamp_seconds
    expr: |
      topk by (job, instance) (1,
        group by (job, instance, node) (triarch_info) * time()
        or on (job, instance) (
          topk by (job, instance) (1, last_over_time(triarch:target:listed_timestamp_seconds[6h])) * 0 + time()
          and on (job, instance) (up or triarch:target:scraped)
        )
        or on (job, instance) label_replace(group by (job, instance) (up{job=~"triarch.*"} or triarch:target:scraped), "node", "$1", "instance", "(.*)") * time()
        or on (job, instance) (
          last_over_time(triarch:target:listed_timestamp_seconds[6h]) > time() - 7 * 86400
          and on (job, node) triarch:node:reachable
        )
        or on (job, instance) (
          last_over_time(triarch:target:listed_timestamp_seconds[6h]) > time() - 7 * 86400
          unless on (job) triarch:target:scraped
        )
      )
  - record: triarch:target:info
    expr: group by (job, instance, node) (triarch:target:listed_timestamp_seconds)
  - record: triarch:alert:firing
    expr: max without (alertstate, severity) (ALERTS{alertname=~"Triarch.+",alertstate="firing"}) and on (job) triarch:target:info
  # The first three minutes of a cold start. The survivor of a failure and an agent that keeps crashing do not count.
  - record: triarch:cluster:starting
    expr: |
      group by (job) (max by (job) (triarch_uptime_seconds) < 180)
      unless on (job) (max_over_time(triarch:target:scraped[3m]) unless triarch:target:scraped)
      unless on (job) resets(triarch_uptime_seconds[15m]) > 2
  # The agents are unreachable or lack etcd, so they know little else.
  - record: triarch:cluster:down
    expr: |
      group by (job) (
        (triarch:target:info unless on (job) triarch:target:scraped)
        or max by (job) (triarch_etcd_has_leader) == 0
        or (triarch:cluster:starting unless on (job) triarch_etcd_has_leader == 1)
      )
  # The alerts that no agent can check now, because the cluster is down or their master is not scraped.
  - record: triarch:alert:unknown
    expr: |
      (triarch:alert:firing and on (job) max_over_time(triarch:cluster:down[2m]))
      or (triarch:alert:firing and on (job, node) (triarch:target:info unless on (job, instance) triarch:target:scraped))
  # The holder of the maintenance lock may be unhealthy. Only in the operator's own work may it be off.
  - record: triarch:node:in_maintenance
    expr: group by (job, node) (triarch_maintenance_lock_holder_info)
  - record: triarch:node:may_be_off
    expr: group by (job, node) (triarch_maintenance_lock_holder_info{step=~"command|maintenance"})
  # The other masters know a holder that cannot be scraped. If they do not tell, any such master that they reach may be it.
  - record: triarch:vip:without_owner
    expr: |
      sum by (job, vip) (triarch_vip_state{state="active"}) == 0
      unless on (job, vip) triarch_vip_has_owner == 1
      unless on (job) (
        triarch:node:reachable == 1
        unless on (job, node) (triarch:target:info and on (job, instance) triarch:target:scraped)
        unless on (job) triarch_vip_has_owner
      )

  - alert: TriarchAllMastersDown
    # This alert and the next stay for two minutes after etcd returns, or those that they inhibit would then be sent.
    expr: |
      (group by (job) (triarch:target:info) unless on (job) triarch:target:scraped)
      or (
        max by (job) (triarch:alert:firing{alertname="TriarchAllMastersDown"}) and on (job) max_over_time(triarch:cluster:down[2m])
        unless on (job) triarch:alert:firing{alertname="TriarchQuorumLost"}
      )
    for: 30s
    labels: {severity: critical}
    annotations:
      summary: "Prometheus reaches no master of the cluster {{ $labels.job }}."
      description: "Check the masters' power and network, and start them. If kubectl works, check the route from Prometheus."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/dead-master.md#check-the-cluster
  - alert: TriarchQuorumLost
    expr: |
      (max by (job) (triarch_etcd_has_leader) == 0 unless on (job) triarch:cluster:starting)
      or (max by (job) (triarch:alert:firing{alertname="TriarchQuorumLost"}) unless on (job) triarch_etcd_has_leader == 1)
      or (max by (job) (triarch:alert:firing{alertname="TriarchQuorumLost"}) and on (job) max_over_time(triarch:cluster:down[2m]))
    for: 30s
    labels: {severity: critical}
    annotations:
      summary: "etcd has no leader on any master."
      description: "Start or reconnect the other masters. If they are permanently lost, see `triarch recover --help`."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/dead-master.md#check-the-cluster
  - alert: TriarchVIPWithoutOwner
    expr: |
      (triarch:vip:without_owner unless on (job) triarch:cluster:starting)
      or (max by (job, vip) (triarch:alert:firing{alertname="TriarchVIPWithoutOwner"}) and on (job, vip) triarch:vip:without_owner)
      or (max by (job, vip) (triarch:alert:firing{alertname="TriarchVIPWithoutOwner"}) unless on (job) triarch_vip_state)
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "No master holds the VIP {{ $labels.vip }}."
      description: "Run `triarch status` on any master."
      runbook_url: file:///usr/share/doc/triarch/docs/troubleshooting.md#the-api-is-unreachable-through-the-vip
  - alert: TriarchVIPUnusable
    # The API servers need time after a cold start, and after etcd returns.
    expr: |
      (
        max by (job) (triarch_vip_unusable) == 1
        unless on (job) triarch:cluster:starting
        unless on (job) triarch:alert:firing{alertname="TriarchQuorumLost"}
      )
      or (max by (job) (triarch:alert:firing{alertname="TriarchVIPUnusable"}) and on (job) (triarch_vip_unusable == 1 or triarch:cluster:down))
    for: 30s
    labels: {severity: critical}
    annotations:
      summary: "Clients cannot use the API server through the VIP, and no other master can take over."
      description: "Run `triarch status` on any master."
      runbook_url: file:///usr/share/doc/triarch/docs/troubleshooting.md#the-api-is-unreachable-through-the-vip
  - alert: TriarchVIPWithSeveralOwners
    expr: |
      sum by (job, vip) (triarch_vip_state{state="active"}) > 1
      or (
        max by (job, vip) (triarch:alert:firing{alertname="TriarchVIPWithSeveralOwners"}) and on (job, vip)
        sum by (job, vip) (last_over_time(triarch_vip_state{state="active"}[6h]) and on (job, instance) triarch:target:info) > 1
      )
      or (max by (job, vip) (triarch:alert:firing{alertname="TriarchVIPWithSeveralOwners"}) unless on (job) triarch_vip_state)
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "Several masters hold the VIP {{ $labels.vip }}."
      description: "Check the network between the masters."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/monitoring.md#if-several-masters-hold-the-vip
  - alert: TriarchVIPConflict
    # The counter covers a host that announces the VIP, but does not answer probes.
    expr: |
      max by (job, vip, mac) (triarch_vip_conflict_info)
      or (increase(triarch_vrrp_conflicts_total[10m]) > 0 unless on (job) max_over_time(triarch_vip_conflict_info[11m]))
      or (max without (alertname) (triarch:alert:firing{alertname="TriarchVIPConflict"}) and on (job) triarch:cluster:down)
    labels: {severity: critical}
    annotations:
      summary: "Another host answers for the VIP {{ $labels.vip }}."
      description: >-
        {{ if $labels.mac }}Remove the address from the host with the MAC address {{ $labels.mac }}.
        {{- else }}`journalctl -u triarch-agent` on {{ $labels.instance }} names that host.{{ end }}
      runbook_url: file:///usr/share/doc/triarch/docs/troubleshooting.md#the-vip-moves-too-often
  - alert: TriarchServiceAddressWithoutOwner
    expr: |
      (
        (max by (job, address, service) (triarch_service_address_info{service!="",owner=""}) unless on (job) triarch:cluster:starting)
        or (
          max by (job, address, service) (triarch:alert:firing{alertname="TriarchServiceAddressWithoutOwner"})
          and on (job) (triarch:cluster:down or triarch:cluster:starting)
        )
      )
      unless on (job, address) triarch_service_address_active == 1
      unless on (job, address) triarch_service_address_info{owner!=""}
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "No master holds the address {{ $labels.address }} of the Service {{ $labels.service }}."
      description: "Run `triarch services` on any master."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/load-balancer.md#if-it-fails
  - alert: TriarchWrongClusterData
    expr: |
      triarch_cluster_identity{result!~"verified|unverified|unrecorded"} * on (job, instance) group_left (node) triarch:target:info == 1
      or on (job, instance) (
        max without (alertname) (triarch:alert:firing{alertname="TriarchWrongClusterData"})
        and on (job, instance) triarch:target:info
        unless on (job, instance) triarch_cluster_identity{result!="unverified"}
      )
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} does not have this cluster's data ({{ $labels.result }}), and holds no address."
      description: "Check etcd's disk there. `triarch status` on that master shows the next step."
      runbook_url: file:///usr/share/doc/triarch/docs/reference/recovery.md#missing-or-wrong-data
  - alert: TriarchComponentWithoutLeader
    expr: |
      (
        max by (job, component) (triarch_component_has_leader) == 0
        unless on (job) triarch:cluster:starting
        unless on (job) triarch:alert:firing{alertname="TriarchQuorumLost"}
      )
      or (
        max by (job, component) (triarch:alert:firing{alertname="TriarchComponentWithoutLeader"})
        unless on (job, component) triarch_component_has_leader == 1
      )
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.component }} has no leader on any master."
      description: "Run `triarch status` on any master."
      runbook_url: file:///usr/share/doc/triarch/docs/reference/health-checks.md#scheduler-and-controller-manager
  - alert: TriarchNoFailureTolerance
    # Without a VIP, or with plain VRRP, no agent knows the tolerance. The second part then counts the working servers.
    expr: |
      max by (job) (triarch_failure_tolerance) == 0
      and on (job) count by (job, instance) (count by (job, instance, member) (triarch_member_session)) >= 2
      or (
        sum by (job) (triarch_etcd_has_leader) <= floor(count by (job) (up) / 2) + 1
        or sum by (job) (triarch_check_ok{check="apiServer"}) <= 1
      ) and count by (job) (up) >= 3 unless on (job) triarch_member_session
      or (
        max by (job) (triarch:alert:firing{alertname="TriarchNoFailureTolerance"})
        and on (job) (triarch:cluster:down or (triarch:target:info unless on (job, instance) triarch:target:scraped))
        unless on (job) triarch_failure_tolerance > 0
      )
    for: 30m
    labels: {severity: critical}
    annotations:
      summary: "The control plane cannot tolerate the failure of another master."
      description: "Run `triarch status` on any master, and repair or replace the master that it names."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/dead-master.md#check-the-cluster
  - alert: TriarchMaintenanceHalted
    expr: |
      max by (job) (triarch_maintenance_halted) == 1
      or (max by (job) (triarch:alert:firing{alertname="TriarchMaintenanceHalted"}) unless on (job) triarch_maintenance_halted)
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "A master failed to roll back a step and keeps the maintenance lock."
      description: "Run `triarch maintenance status`."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/maintenance.md#if-the-command-keeps-waiting

  - alert: TriarchNodeUnreachable
    # The evidence and the action change during one failure, so they are not labels of the alert.
    expr: |
      (max by (job, node) (triarch_node_failure_info{evidence=~"probe.*"}) unless on (job, node) triarch:node:may_be_off)
      or (
        max by (job, node) (triarch:alert:firing{alertname="TriarchNodeUnreachable"})
        and on (job, node) triarch_node_failure_info{evidence!="taint"}
        and on (job, node) max_over_time(triarch_node_failure_info{evidence=~"probe.*"}[2m])
      )
      or (max by (job, node) (triarch:alert:firing{alertname="TriarchNodeUnreachable"}) unless on (job) triarch_nodes_watched == 1)
    for: 1m # after TriarchMasterUnreachable, which needs a scrape of each other master
    labels: {severity: warning}
    annotations:
      summary: "The node {{ $labels.node }} does not answer."
      description: "Check its power and network. `triarch status` on any master shows the evidence and the action."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/node-failures.md#check-a-failure
  - alert: TriarchMasterUnreachable
    # This alert ends last, or those that it inhibits would be sent when the master returns.
    expr: |
      label_replace(
        triarch:node:reachable == 0 unless on (job, node) triarch:node:may_be_off unless on (job) triarch:cluster:starting,
        "member", "$1", "node", "(.*)"
      )
      or (
        max by (job, member, node) (triarch:alert:firing{alertname="TriarchMasterUnreachable"}) and on (job, node) (
          min_over_time(triarch:node:reachable[1m]) == 0 or ALERTS{alertname="TriarchNodeUnreachable",alertstate="firing"}
        )
      )
      or (max by (job, member, node) (triarch:alert:firing{alertname="TriarchMasterUnreachable"}) unless on (job) triarch:target:scraped)
    for: 30s
    labels: {severity: warning}
    annotations:
      summary: "No other master can reach {{ $labels.member }}."
      description: "Check its power, network and triarch-agent.service."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/dead-master.md#check-the-cluster
  - alert: TriarchAgentDown
    expr: |
      (up{job=~"triarch.*"} == 0) * on (job, instance) group_left (node) triarch:target:info
      unless on (job, node) (
        (triarch:node:may_be_off or (triarch:target:info and on (job) triarch:cluster:starting))
        unless on (job, node) triarch:alert:firing{alertname="TriarchAgentDown"}
      )
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: "Prometheus cannot scrape the agent on {{ $labels.instance }}."
      description: "Check the machine, triarch-agent.service and the firewall."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/monitoring.md#if-prometheus-cannot-scrape-an-agent
  - alert: TriarchNodeNotReady
    expr: |
      max by (job, node) (triarch_node_failure_info{evidence="condition"})
      unless on (job, node) triarch_node_failure_info{evidence=~"probe.*"}
      unless on (job, node) triarch_node_findings{check="Clock"}
      unless on (job, node) label_replace(triarch_wrong_clock_seconds, "node", "$1", "member", "(.*)")
      unless on (job, node) (triarch:node:in_maintenance unless on (job, node) triarch:alert:firing{alertname="TriarchNodeNotReady"})
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchNodeNotReady"})
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "The node {{ $labels.node }} is not ready."
      description: "Run `kubectl describe node {{ $labels.node }}`."
      runbook_url: file:///usr/share/doc/triarch/docs/troubleshooting.md#a-node-is-notready
  - alert: TriarchMasterUnhealthy
    expr: |
      (triarch_class{class="healthy"} == 0)
      * on (job, instance) group_left (node) triarch:target:info
      unless on (job, instance) triarch_clock_in_doubt == 1
      unless on (job, node) (triarch:node:in_maintenance unless on (job, node) triarch:alert:firing{alertname="TriarchMasterUnhealthy"})
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchMasterUnhealthy"})
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} is degraded or failed."
      description: "Run `triarch status` there to see the failing check."
      runbook_url: file:///usr/share/doc/triarch/docs/reference/health-checks.md#faults-actions-and-times
  - alert: TriarchComponentUnhealthy
    expr: |
      max by (job, instance, component) (triarch_component_state{state!~"healthy|unknown"})
      * on (job, instance) group_left (node) triarch:target:info
      unless on (job, instance) triarch_clock_in_doubt == 1
      unless on (job, node) (triarch:node:in_maintenance unless on (job, node) triarch:alert:firing{alertname="TriarchComponentUnhealthy"})
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchComponentUnhealthy"})
    for: 6m # after TriarchMasterUnhealthy
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.component }} does not work on {{ $labels.instance }}."
      description: "Run `triarch status` on any master."
      runbook_url: file:///usr/share/doc/triarch/docs/reference/health-checks.md#scheduler-and-controller-manager
  - alert: TriarchMasterNotRegistered
    expr: |
      max by (job, instance) (triarch_node_registration{state!~"complete|unknown"})
      * on (job, instance) group_left (node) triarch:target:info
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchMasterNotRegistered"})
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "The Node of {{ $labels.instance }} is missing, or lacks its role label."
      description: "Run `triarch status` on any master."
      runbook_url: file:///usr/share/doc/triarch/docs/troubleshooting.md#a-masters-node-was-deleted
  - alert: TriarchNodesNotWatched
    expr: |
      (triarch_nodes_watched == 0)
      * on (job, instance) group_left (node) triarch:target:info
      unless on (job, instance) triarch_clock_in_doubt == 1
      unless on (job, node) (triarch:node:in_maintenance unless on (job, node) triarch:alert:firing{alertname="TriarchNodesNotWatched"})
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchNodesNotWatched"})
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} does not watch the nodes, so it cannot vote on a failure."
      description: "Read `journalctl -u triarch-dns` there."
      runbook_url: file:///usr/share/doc/triarch/docs/reference/node-failover.md#if-a-node-keeps-its-endpoints
  - alert: TriarchNodeFinding
    expr: |
      max by (job, node, check) (triarch_node_findings{check!~"Clock|EtcdDiskSpace|OtherNodes"}) > 0
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchNodeFinding"})
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "The check {{ $labels.check }} has a finding on {{ $labels.node }}."
      description: "`triarch status` on a master prints the consequence and the remedy."
      runbook_url: file:///usr/share/doc/triarch/docs/reference/host-changes.md#remedies
  - alert: TriarchCheckUnknown
    # A fault or a finding of that master has an alert of its own, and explains the gap.
    expr: |
      max by (job, subject) (
        (triarch_subject_unknown{subject!="otherMasters"} == 1) * on (job, instance) group_left (node) triarch:target:info
        unless on (job, instance) triarch_class{class="healthy"} == 0
        unless on (job, node) triarch_node_findings{check="Service-triarch-watch"}
        unless on (job, node) triarch:node:in_maintenance
      )
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchCheckUnknown"})
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "A master cannot check the subject {{ $labels.subject }}, so a fault there would raise no alert."
      description: "`triarch status` on any master names that master and the remedy."
      runbook_url: file:///usr/share/doc/triarch/docs/health.md#what-cannot-be-checked
  - alert: TriarchClockWrong
    expr: |
      label_replace(max by (job, member, reference) (triarch_wrong_clock_seconds), "node", "$1", "member", "(.*)")
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "The clock of {{ $labels.member }} is off by {{ $value | humanizeDuration }} (reference: {{ $labels.reference }})."
      description: "`triarch status` on any master prints the command that corrects it."
      runbook_url: file:///usr/share/doc/triarch/docs/reference/health-checks.md#a-wrong-clock
  - alert: TriarchWorkerClockWrong
    expr: |
      max by (job, node) (triarch_node_findings{check="Clock"})
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchWorkerClockWrong"})
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "The clock of {{ $labels.node }} is off by more than a minute."
      description: "`triarch status` there prints the command that corrects it."
      runbook_url: file:///usr/share/doc/triarch/docs/reference/health-checks.md#a-wrong-clock
  - alert: TriarchVIPFlapping
    expr: sum by (job, vip) (increase(triarch_vip_became_active_total[15m])) > 10
    labels: {severity: warning}
    annotations:
      summary: "The VIP {{ $labels.vip }} has moved more than 10 times in 15 minutes."
      description: "The timeline of the status page shows the reasons."
      runbook_url: file:///usr/share/doc/triarch/docs/troubleshooting.md#the-vip-moves-too-often
  - alert: TriarchAgentDelayed
    # The guard may also remove the VIP of a punctual agent that has lost its majority.
    expr: |
      (
        (increase(triarch_vip_guard_removals_total[10m]) > 0) * on (job, instance) group_left (node) triarch:target:info
        unless on (job) max_over_time(triarch:cluster:down[11m])
        unless on (job, node) min_over_time(triarch:node:reachable[11m]) == 0
      )
      or (increase(triarch_vrrp_late_total[10m]) > 0) * on (job, instance) group_left (node) triarch:target:info
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} does not schedule its agent in time."
      description: "Look for a paused virtual machine or an overloaded hypervisor."
      runbook_url: file:///usr/share/doc/triarch/docs/troubleshooting.md#the-vip-moves-too-often
  - alert: TriarchAuthenticationFailing
    expr: |
      (sum by (job, instance) (rate(triarch_sealed_refused_total{reason=~"key|tag|stranger"}[2m])) > 0)
      * on (job, instance) group_left (node) triarch:target:info
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchAuthenticationFailing"})
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} keeps rejecting VIP datagrams."
      description: "A master has a wrong VIP key, or a removed master is still running. Run `triarch vip status` there."
      runbook_url: file:///usr/share/doc/triarch/docs/troubleshooting.md#the-api-is-unreachable-through-the-vip
  - alert: TriarchEtcdDiskFilling
    expr: |
      max by (job, node) (triarch_node_findings{check="EtcdDiskSpace"})
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchEtcdDiskFilling"})
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "etcd's disk on {{ $labels.node }} is filling up."
      description: "Enlarge the file system, or delete other files on it. `triarch status` on any master names the directory."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/etcd-space.md#if-the-disk-fills-up
  - alert: TriarchEtcdNearQuota
    expr: |
      (triarch_etcd_size_bytes / triarch_etcd_quota_bytes > 0.8)
      * on (job, instance) group_left (node) triarch:target:info
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchEtcdNearQuota"})
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "The etcd database on {{ $labels.instance }} is above 80% of its quota."
      description: "Run `triarch status` to see whether to defragment it or to raise the quota."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/etcd-space.md#check-the-size
  - alert: TriarchCertificateExpiring
    expr: |
      (min by (job, instance) (triarch_certificate_expiry_timestamp_seconds) - time() < 30 * 86400)
      * on (job, instance) group_left (node) triarch:target:info
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchCertificateExpiring"})
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "A certificate on {{ $labels.instance }} expires within 30 days or is unreadable."
      description: "Run `triarch certs check-expiration` there."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/certificates.md#if-a-renewal-fails
  - alert: TriarchCAExpiring
    expr: |
      min by (job, name) (triarch_certificate_expiry_timestamp_seconds{name=~"ca|etcd-ca|front-proxy-ca"}) - time() < 365 * 86400
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchCAExpiring"})
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "The CA {{ $labels.name }} expires within a year."
      description: "Run `triarch certs rotate-ca --same-key` on a master."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/ca-rotation.md#extend-the-cas
  - alert: TriarchCertificateCheckStopped
    expr: |
      (time() - triarch_certificates_checked_timestamp_seconds > 2 * 86400)
      * on (job, instance) group_left (node) triarch:target:info
      unless on (job, instance) triarch_clock_in_doubt == 1
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchCertificateCheckStopped"})
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "The daily certificate check on {{ $labels.instance }} has stopped."
      description: "Read `journalctl -u triarch-certs` there."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/certificates.md#if-a-renewal-fails
  - alert: TriarchSnapshotOverdue
    expr: |
      (triarch_snapshot_age_seconds > 2 * 86400)
      * on (job, instance) group_left (node) triarch:target:info
      unless on (job, instance) triarch_clock_in_doubt == 1
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchSnapshotOverdue"})
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "The newest snapshot on {{ $labels.instance }} is more than two days old."
      description: "Read `journalctl -u triarch-snapshot` there."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/backup-restore.md#take-a-snapshot
  - alert: TriarchSnapshotMissing
    expr: |
      (triarch_snapshot_timestamp_seconds == 0 and triarch_uptime_seconds > 2 * 86400)
      * on (job, instance) group_left (node) triarch:target:info
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchSnapshotMissing"})
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} has been running for two days without a daily snapshot."
      description: "Read `journalctl -u triarch-snapshot` there."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/backup-restore.md#take-a-snapshot
  - alert: TriarchRolloutHalted
    expr: |
      max by (job) (triarch_rollout_state{state="halted"}) == 1
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchRolloutHalted"})
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "A rollout has failed and waits for the operator."
      description: "`triarch status` shows the cause, and how to retry or roll back."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/configuration-changes.md#if-the-rollout-fails
  - alert: TriarchRolloutSlow
    expr: |
      max by (job) (triarch_rollout_state{state=~"running|rolling_back"}) == 1
      or max without (alertname) (triarch:alert:unknown{alertname="TriarchRolloutSlow"})
    for: 3h
    labels: {severity: warning}
    annotations:
      summary: "A rollout has been running for three hours."
      description: "`triarch status` shows what it is waiting for."
      runbook_url: file:///usr/share/doc/triarch/docs/troubleshooting.md#maintenance-a-rollout-or-an-upgrade-does-not-progress
  - alert: TriarchMaintenanceOverdue
    # A failed scrape must not restart the 30 minutes.
    expr: |
      triarch:node:in_maintenance
      or (max_over_time(triarch:node:in_maintenance[5m]) unless on (job) triarch_maintenance_lock_held == 0 unless on (job) triarch:node:in_maintenance)
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.node }} has held the maintenance lock for 30 minutes."
      description: "Its faults raise no other warning meanwhile. Run `triarch maintenance status` on another master."
      runbook_url: file:///usr/share/doc/triarch/docs/operations/maintenance.md#if-the-command-keeps-waiting
