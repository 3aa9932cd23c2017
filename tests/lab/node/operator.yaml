# An operator: a real client of client-go's leader election with its default timers; see operators.sh. It is a kube-scheduler
# with a Lease of its own, and a profile that no pod uses.
apiVersion: v1
kind: Pod
metadata:
  name: NAME
  namespace: operators
spec:
  nodeName: NODE
  serviceAccountName: operator
  terminationGracePeriodSeconds: 1
  tolerations:
  - operator: Exists
  containers:
  - name: operator
    image: lab.invalid/workload:1
    command:
    - sh
    - -c
    - |
      echo '{apiVersion: kubescheduler.config.k8s.io/v1, kind: KubeSchedulerConfiguration, profiles: [{schedulerName: unused}],
             leaderElection: {resourceNamespace: operators, resourceName: NAME}}' | sed '1i ---' >/dev/shm/config
      while :; do
        PROGRAM --config /dev/shm/config --secure-port 0
        echo "the operator has exited"
        sleep 1
      done >>/log/NAME 2>&1
    volumeMounts:
    - {name: log, mountPath: /log}
  volumes:
  - name: log
    hostPath: {path: /var/log/operators, type: DirectoryOrCreate}
---
