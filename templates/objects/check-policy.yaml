# The NetworkPolicy of `triarch check`. It selects only the isolated pods, and denies the port on which they listen.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ${name}
  namespace: kube-system
  labels:
    triarch.dev/check: ${name}
spec:
  podSelector:
    matchLabels:
      triarch.dev/check: ${name}
      triarch.dev/check-role: isolated
  policyTypes: [Ingress]
  ingress:
  - ports:
    - port: ${#allowed_port}
