apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
controlPlaneEndpoint: api.example
kubernetesVersion: v1.33.4
# triarch.dev/images: minor=33 patch=4 etcd=3.5.1-0 coredns=v1.0.2 pause=3.3 flannel=v0.0.4 flannel-cni-plugin=v0.0.5
