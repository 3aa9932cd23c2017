# yaml-language-server: $schema=/usr/share/triarch/triarch.schema.json
# An etcd cluster that you operate. Copy the three files to the first master; join carries them to the others.
apiVersion: triarch.dev/v1alpha1
kind: AgentConfiguration
vip:
  address: 172.18.0.192/22
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
etcd:
  external:
    endpoints:
    - https://172.18.0.160:2379
    - https://172.18.0.161:2379
    - https://172.18.0.162:2379
    caFile: /etc/kubernetes/pki/etcd/ca.crt
    certFile: /etc/kubernetes/pki/apiserver-etcd-client.crt
    keyFile: /etc/kubernetes/pki/apiserver-etcd-client.key
