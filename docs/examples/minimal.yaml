# yaml-language-server: $schema=/usr/share/triarch/triarch.schema.json
# The smallest cluster configuration. The VIP is an unused address in the masters' network.
apiVersion: triarch.dev/v1alpha1
kind: AgentConfiguration
vip:
  address: 172.18.0.192/22
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
# kubernetesVersion defaults to the bundle's version, or else to triarch's default.
