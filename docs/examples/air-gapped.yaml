# yaml-language-server: $schema=/usr/share/triarch/triarch.schema.json
# A site without internet access: images come from a local mirror, and the time from local NTP servers.
# `triarch config images list --config air-gapped.yaml` prints the images that the mirror needs.
apiVersion: triarch.dev/v1alpha1
kind: AgentConfiguration
vip:
  address: 172.18.0.192/22
timeSync:
  servers:
  - 172.18.0.1
  - 172.18.0.2
registryMirrors:
  registry.k8s.io:
  - https://mirror.example:5000/v2/k8s
  ghcr.io: # flannel
  - https://mirror.example:5000/v2/ghcr
registries:
  mirror.example:5000:
    caFile: /etc/triarch/mirror-ca.crt
    username: puller
    passwordFile: /etc/triarch/mirror-password
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
# kubernetesVersion defaults to the bundle's version, or else to triarch's default.
