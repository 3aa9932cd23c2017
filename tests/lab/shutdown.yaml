# The pods of shutdown.sh. The database and the storage log when they begin and complete their termination.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: database, labels: {test: shutdown}}
spec:
  serviceName: database
  selector:
    matchLabels: {app: database}
  template:
    metadata:
      labels: {app: database, test: shutdown}
    spec:
      containers:
      - name: database
        image: lab.invalid/workload:1
        command: [sh, -c, 'trap "echo flushing >>/log/order; sleep 4; echo flushed >>/log/order; exit" TERM; sleep 1d & wait']
        volumeMounts: [{name: log, mountPath: /log}]
      volumes: [{name: log, hostPath: {path: /var/log/shutdown, type: DirectoryOrCreate}}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: queue, labels: {test: shutdown}}
spec:
  replicas: 2
  serviceName: queue
  selector:
    matchLabels: {app: queue}
  template:
    metadata:
      labels: {app: queue, test: shutdown}
    spec:
      containers:
      - {name: queue, image: "lab.invalid/workload:1", command: [sh, -c, 'trap exit TERM; sleep 1d & wait']}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: database, labels: {test: shutdown}}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app: database}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: storage, labels: {test: shutdown}}
spec:
  selector:
    matchLabels: {app: storage}
  template:
    metadata:
      labels: {app: storage, test: shutdown}
    spec:
      containers:
      - name: storage
        image: lab.invalid/workload:1
        command: [sh, -c, 'trap "echo unmounted >>/log/order; exit" TERM; sleep 1d & wait']
        volumeMounts: [{name: log, mountPath: /log}]
      volumes: [{name: log, hostPath: {path: /var/log/shutdown, type: DirectoryOrCreate}}]
---
apiVersion: v1
kind: Pod
metadata: {name: bare, labels: {test: shutdown}}
spec:
  containers:
  - {name: bare, image: "lab.invalid/workload:1", args: [serve]}
