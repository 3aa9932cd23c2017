# The identity of the pods of `triarch check`. It has no role, whereas an operator may have given one to the default account.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: ${name}
  namespace: kube-system
  labels:
    triarch.dev/check: ${name}
