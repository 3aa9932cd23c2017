# yaml-language-server: $schema=/usr/share/triarch/triarch.schema.json
# Login through an OpenID Connect provider. First copy oidc/authentication.yaml to /root/cluster-files and edit it.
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
  - {name: authentication-config, value: /etc/triarch/files/authentication.yaml}
