# A pod of tests/lab/policies, which fills in the words in capitals. It serves its host name on port 8080.
apiVersion: v1
kind: Pod
metadata:
  name: NAME
  labels: {app: NAME}
spec:
  nodeName: NODE
  hostNetwork: HOST
  terminationGracePeriodSeconds: 0
  containers:
  - name: web
    image: lab.invalid/busybox:1
    command: [httpd, -f, -p, "8080", -h, /etc]
