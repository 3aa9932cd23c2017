# A pod on each node that needs 15 s to stop, as a database does. It writes each step of its stop to /var/log/slow/events.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: slow
spec:
  selector:
    matchLabels: {app: slow}
  template:
    metadata:
      labels: {app: slow}
    spec:
      tolerations:
      - operator: Exists
      initContainers:
      - name: sidecar
        image: lab.invalid/workload:1
        restartPolicy: Always
        command: [sh, -c, 'trap "echo sidecar >>/log/events; exit 0" TERM; sleep 86400 & wait']
        volumeMounts:
        - {name: log, mountPath: /log}
      containers:
      - name: slow
        image: lab.invalid/workload:1
        command: [sh, -c, 'trap "echo SIGTERM >>/log/events; sleep 15; echo exit >>/log/events; exit 0" TERM; sleep 86400 & wait']
        lifecycle:
          preStop:
            exec:
              command: [sh, -c, 'echo preStop >>/log/events']
        volumeMounts:
        - {name: log, mountPath: /log}
      volumes:
      - name: log
        hostPath: {path: /var/log/slow, type: DirectoryOrCreate}
