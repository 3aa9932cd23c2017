# Lets the API servers call the kubelets, as `kubectl logs` and `exec` require. triarch's certificate for these calls
# has no group. kubeadm's had one until 1.36.1, 1.35.5, 1.34.8 and 1.33.12, so its older clusters lack this binding.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kubeadm:apiserver-kubelet-client
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:kubelet-api-admin
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: User
  name: kube-apiserver-kubelet-client
