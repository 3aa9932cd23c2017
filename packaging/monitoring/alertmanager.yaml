# An Alertmanager configuration for triarch's alerts, with which one fault sends one notification.
# Replace the webhooks with your own receivers, or copy the inner route and the inhibit rules into your configuration.
route:
  receiver: triarch-warning
  routes:
  - matchers: ['alertname =~ "Triarch.+"']
    receiver: triarch-warning
    group_by: [job, node, severity] # the cluster, and the machine if the alert is about one
    group_wait: 45s                 # long enough for the alert about the cause to arrive, and to inhibit the others
    group_interval: 1m
    repeat_interval: 12h
    routes:
    - matchers: ['severity = "critical"']
      receiver: triarch-critical
      group_wait: 20s
      repeat_interval: 4h

receivers:
- name: triarch-critical
  webhook_configs:
  - url: http://127.0.0.1:5001/critical
- name: triarch-warning
  webhook_configs:
  - url: http://127.0.0.1:5001/warning

# Each cause hides only its own effects. A filling disk or an expiring certificate is always sent.
inhibit_rules:
- source_matchers: ['alertname = "TriarchAllMastersDown"']
  target_matchers: ['alertname = "TriarchQuorumLost"']
  equal: [job]
- source_matchers: ['alertname =~ "Triarch(AllMastersDown|QuorumLost)"']
  target_matchers:
  - alertname =~ "Triarch(VIP(WithoutOwner|Unusable|Flapping)|ServiceAddressWithoutOwner|NoFailureTolerance|Component.+|Master.+|AgentDown|Node(Unreachable|NotReady|sNotWatched)|MaintenanceOverdue)"
  equal: [job]
- source_matchers: ['alertname =~ "TriarchVIP(WithoutOwner|Unusable)"']
  target_matchers: ['alertname =~ "Triarch(VIPFlapping|ServiceAddressWithoutOwner|ComponentWithoutLeader|Node(NotReady|sNotWatched))"']
  equal: [job]
- source_matchers: ['alertname = "TriarchComponentWithoutLeader"']
  target_matchers: ['alertname = "TriarchComponentUnhealthy"']
  equal: [job, component]
- source_matchers: ['alertname =~ "Triarch(MaintenanceHalted|NoFailureTolerance)"']
  target_matchers: ['alertname = "TriarchMaintenanceOverdue"']
  equal: [job]
- source_matchers: ['alertname = "TriarchMaintenanceHalted"']
  target_matchers: ['alertname = "TriarchRolloutHalted"']
  equal: [job]

- source_matchers: ['alertname = "TriarchMasterUnreachable"']
  target_matchers: ['alertname =~ "Triarch(NodeUnreachable|MaintenanceOverdue)"']
  equal: [job, node]
- source_matchers: ['alertname =~ "Triarch(Master|Node)Unreachable"']
  target_matchers: ['alertname =~ "Triarch(AgentDown|MasterUnhealthy|ComponentUnhealthy|Node(NotReady|sNotWatched|Finding))"']
  equal: [job, node]
- source_matchers: ['alertname = "TriarchWrongClusterData"']
  target_matchers: ['alertname = "TriarchMasterUnhealthy"']
  equal: [job, node]
- source_matchers: ['alertname =~ "Triarch(MasterUnhealthy|WrongClusterData)"']
  target_matchers: ['alertname =~ "Triarch(ComponentUnhealthy|Node(NotReady|sNotWatched))"']
  equal: [job, node]
- source_matchers: ['alertname = "TriarchEtcdDiskFilling"']
  target_matchers: ['alertname = "TriarchNodeFinding"', 'check = "DiskSpace"']
  equal: [job, node]
