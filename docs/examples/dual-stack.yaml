# yaml-language-server: $schema=/usr/share/triarch/triarch.schema.json
# IPv4 and IPv6. The first VIP, the first service network and the node IPs must have the same family.
apiVersion: triarch.dev/v1alpha1
kind: AgentConfiguration
vip:
  address:
  - 172.18.0.192/22
  - fd00:18::192/64
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
networking:
  podSubnet: 10.244.0.0/16,fd01::/48
  serviceSubnet: 10.96.0.0/12,fd02::/112
apiServer:
  certSANs: # every VIP after the first
  - fd00:18::192
