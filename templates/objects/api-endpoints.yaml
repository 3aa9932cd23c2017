# The Endpoints of the `kubernetes` Service, as an API server would write them for its own address.
apiVersion: v1
kind: Endpoints
metadata:
  labels:
    endpointslice.kubernetes.io/skip-mirror: "true"
  name: kubernetes
  namespace: default
subsets:
- addresses:
  - ip: ${vip}
  ports:
  - name: https
    port: ${#port}
    protocol: TCP
