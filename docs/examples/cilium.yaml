# yaml-language-server: $schema=/usr/share/triarch/triarch.schema.json
# A cluster for Cilium without kube-proxy. Nodes are NotReady until you install Cilium with these Helm values:
#   kubeProxyReplacement=true, k8sServiceHost=172.18.0.192, k8sServicePort=6443, ipam.mode=kubernetes
apiVersion: triarch.dev/v1alpha1
kind: AgentConfiguration
vip:
  address: 172.18.0.192/22
cni: none
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
networking:
  podSubnet: 10.244.0.0/16
proxy:
  disabled: true
