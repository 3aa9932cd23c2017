# The Service of `triarch check`, with a backend on each tested node.
apiVersion: v1
kind: Service
metadata:
  name: ${name}
  namespace: kube-system
  labels:
    triarch.dev/check: ${name}
spec:
  ipFamilyPolicy: PreferDualStack
  selector:
    triarch.dev/check: ${name}
    triarch.dev/check-role: server
  ports:
  - port: ${#port}
