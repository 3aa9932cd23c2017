# Records who did what, but no request bodies, so that the log contains no Secrets. The first matching rule applies.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- level: None # health checks: the agent alone sends four per second
  nonResourceURLs: ["/healthz*", "/livez*", "/readyz*"]
- level: None # heartbeats and leader election
  verbs: [get, update]
  resources:
  - {group: coordination.k8s.io, resources: [leases]}
- level: Metadata
