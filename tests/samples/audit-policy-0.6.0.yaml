# Written by triarch for `profile: hardened`. To use another policy, set --audit-policy-file.
# The first matching rule applies. Only the rule for RBAC records the contents of requests.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
omitManagedFields: true
rules:
# Every access to a credential, by anyone.
- level: Metadata
  resources:
  - {group: "", resources: [secrets, serviceaccounts/token]}
# Health checks, leader election and heartbeats would fill the log within hours.
- level: None
  nonResourceURLs: [/healthz*, /livez*, /readyz*, /version]
- level: None
  userGroups: [system:nodes]
  verbs: [get, update]
  resources:
  - {group: coordination.k8s.io, resources: [leases]}
- level: None
  users: [system:apiserver, system:kube-controller-manager, system:kube-scheduler]
  verbs: [get, update]
  resources:
  - {group: coordination.k8s.io, resources: [leases]}
- level: None
  users: [system:apiserver, system:kube-controller-manager, system:kube-scheduler]
  verbs: [get, list, watch]
# Changes of permissions, with their contents.
- level: Request
  verbs: [create, update, patch, delete, deletecollection]
  resources:
  - {group: rbac.authorization.k8s.io}
- level: Metadata
