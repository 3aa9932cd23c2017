# yaml-language-server: $schema=/usr/share/triarch/triarch.schema.json
# A cluster for Calico. Nodes are NotReady until you install Calico, with an IP pool that matches podSubnet.
apiVersion: triarch.dev/v1alpha1
kind: AgentConfiguration
vip:
  address: 172.18.0.192/22
cni: none
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
networking:
  podSubnet: 192.168.0.0/16
