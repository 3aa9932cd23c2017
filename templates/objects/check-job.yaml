# The owner of all objects of one `triarch check`. It runs no pod. If the command is killed, the Job fails at its deadline and
# is then deleted, and the garbage collector deletes what it owns.
apiVersion: batch/v1
kind: Job
metadata:
  name: ${name}
  namespace: kube-system
  labels:
    triarch.dev/check: ${name}
spec:
  parallelism: 0
  completions: 1
  activeDeadlineSeconds: ${#lifetime}
  ttlSecondsAfterFinished: 0
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: unused
        image: ${image}
