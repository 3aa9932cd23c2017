apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: @VERSION@
controlPlaneEndpoint: @VIP@:6443
encryptionAlgorithm: ECDSA-P256
etcd: {local: {imageTag: @ETCD@}}
networking: {podSubnet: 10.244.0.0/16}
dns: {disabled: true}
proxy: {disabled: true}
---
# What a kubelet needs in a container without cgroup controllers.
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupsPerQOS: false
enforceNodeAllocatable: [none]
cgroupDriver: cgroupfs
failSwapOn: false
localStorageCapacityIsolation: false
featureGates: {KubeletInUserNamespace: true}
