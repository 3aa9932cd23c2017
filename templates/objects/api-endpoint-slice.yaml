# An EndpointSlice of the `kubernetes` Service, as an API server would write it for its own address.
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  labels:
    kubernetes.io/service-name: kubernetes
  name: ${name}
  namespace: default
addressType: ${family}
endpoints:
- addresses:
  - ${vip}
  conditions:
    ready: true
ports:
- name: https
  port: ${#port}
  protocol: TCP
