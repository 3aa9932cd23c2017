# yaml-language-server: $schema=/usr/share/triarch/triarch.schema.json
# Masters that also run applications. Masters that join inherit these settings.
apiVersion: triarch.dev/v1alpha1
kind: AgentConfiguration
vip:
  address: 172.18.0.192/22
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
# kubernetesVersion defaults to the bundle's version, or else to triarch's default.
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
nodeRegistration:
  taints: [] # instead of the control plane taint
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
systemReserved: # replaces the default reserve
  cpu: 500m
  memory: 1Gi
