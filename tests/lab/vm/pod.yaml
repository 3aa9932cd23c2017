# A web server with a memory limit, and its Service. start_pod in vm.sh fills in the node's name.
apiVersion: v1
kind: Pod
metadata:
  name: on-NODE
  labels: {app: on-NODE}
spec:
  nodeSelector: {kubernetes.io/hostname: NODE}
  terminationGracePeriodSeconds: 1
  containers:
  - name: web
    image: lab.invalid/busybox:1
    command: [httpd, -f, -p, "8080", -h, /etc]
    resources:
      limits: {memory: 64Mi}
---
apiVersion: v1
kind: Service
metadata:
  name: on-NODE
spec:
  selector: {app: on-NODE}
  ports:
  - {port: 80, targetPort: 8080}
