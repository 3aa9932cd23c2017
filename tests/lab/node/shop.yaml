# An application with a pod on each node; see outage.sh.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: shop
spec:
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      tolerations:
      - operator: Exists
      containers:
      - name: shop
        image: lab.invalid/workload:1
        args: [serve]
        readinessProbe:
          httpGet: {port: 8080}
          periodSeconds: 2
          timeoutSeconds: 5
---
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  type: LoadBalancer
  selector: {app: shop}
  ports:
  - {port: 80, targetPort: 8080}
