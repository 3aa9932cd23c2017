# The lab has its own pod network, and its machines may not change the host's connection tracking.
apiVersion: triarch.dev/v1alpha1
kind: AgentConfiguration
cni: none
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
conntrack: {maxPerCore: 0, min: 0}
