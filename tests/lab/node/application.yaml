# The lab's application. It has no toleration, so it runs on the worker.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 2
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: web
        image: lab.invalid/workload:1
        args: [serve]
        readinessProbe:
          httpGet: {port: 8080}
          periodSeconds: 2
          timeoutSeconds: 5
        lifecycle:
          preStop:
            exec: {command: [sleep, "3"]} # until kube-proxy has removed the endpoint
---
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  selector: {app: web}
  ports:
  - {port: 80, targetPort: 8080}
