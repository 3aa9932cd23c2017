---
# By default a stopping API server waits for its watches until it is killed after 30 s. This saves that time where
# the kubelet or systemd stops it, as in a reboot. A rollout and reset do not need it.
# Only LAB_FRUGAL=1 uses this file.
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
apiServer:
  extraArgs:
  - {name: shutdown-send-retry-after, value: "true"}
