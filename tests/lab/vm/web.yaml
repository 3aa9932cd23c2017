# A web server with a memory limit, and its Service. start_pod in vm.sh fills in the node's name. As a DaemonSet's pod, it
# keeps running while its node is drained.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: on-NODE
spec:
  selector:
    matchLabels: {app: on-NODE}
  template:
    metadata:
      labels: {app: on-NODE}
    spec:
      hostname: on-NODE
      nodeSelector: {kubernetes.io/hostname: NODE}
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
