# yaml-language-server: $schema=/usr/share/triarch/triarch.schema.json
# Audit logging to a file on each master. First copy audit-logging/audit-policy.yaml to /root/cluster-files.
apiVersion: triarch.dev/v1alpha1
kind: AgentConfiguration
vip:
  address: 172.18.0.192/22
files:
  directory: /root/cluster-files
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
apiServer:
  extraArgs:
  - {name: audit-policy-file, value: /etc/triarch/files/audit-policy.yaml}
  - {name: audit-log-path, value: /var/log/kubernetes/audit/audit.log}
  - {name: audit-log-maxsize, value: "100"} # megabytes
  - {name: audit-log-maxbackup, value: "10"}
  extraVolumes:
  - name: audit-log
    hostPath: /var/log/kubernetes/audit
    mountPath: /var/log/kubernetes/audit
    pathType: DirectoryOrCreate
