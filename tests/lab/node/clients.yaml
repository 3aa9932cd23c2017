# Clients of DNS, the application and the API; see workload.py.
apiVersion: v1
kind: Pod
metadata:
  name: clients
spec:
  nodeName: host4
  containers:
  - name: clients
    image: lab.invalid/workload:1
    args: [clients, /log]
    volumeMounts:
    - {name: log, mountPath: /log}
  volumes:
  - name: log
    hostPath: {path: /var/log/clients, type: DirectoryOrCreate}
