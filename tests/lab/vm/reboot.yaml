# The pods of test_vm_reboot.sh. Each appends lines of "BOOT-ID TIME NAME EVENT" to /var/log/reboot/events on its node.
# The applications reach that directory through a claim, because triarch may take a pod with a hostPath volume for a storage server.
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Namespace, metadata: {name: storage}}
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: events}
  spec:
    accessModes: [ReadWriteMany]
    capacity: {storage: 1Mi}
    hostPath: &events {path: /var/log/reboot, type: DirectoryOrCreate}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: events, namespace: default}
  spec:
    accessModes: [ReadWriteMany]
    resources: {requests: {storage: 1Mi}}
    storageClassName: ""
    volumeName: events
- apiVersion: v1
  kind: Service
  metadata: {name: quick, namespace: default}
  spec:
    selector: {service: quick}
    ports: [{port: 80}]
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: quick, namespace: default}
  spec:
    selector: {matchLabels: {reboot: quick}}
    template:
      metadata: {labels: {reboot: quick, service: quick}}
      spec:
        nodeSelector: &worker {kubernetes.io/hostname: host4}
        volumes: &claim [{name: events, persistentVolumeClaim: {claimName: events}}]
        containers:
        - name: quick
          image: lab.invalid/busybox:1
          env: &env
          - name: LOG
            value: read boot </proc/sys/kernel/random/boot_id; log() { echo "$boot $EPOCHREALTIME $*" >>/log/events; }
          command: &quick
          - sh
          - -c
          - |
            $(LOG)
            trap 'log $0 SIGTERM; log $0 exit; exit 0' TERM
            log $0 start
            while :; do sleep 1d & wait; done
          args: [quick]
          volumeMounts: [&log {name: events, mountPath: /log}]
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: other, namespace: default}
  spec:
    selector: {matchLabels: {app: other}}
    template:
      metadata: {labels: {app: other, service: quick}}
      spec:
        nodeSelector: {kubernetes.io/hostname: host1}
        containers: [{name: other, image: "lab.invalid/workload:1", args: [serve]}]
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: slow, namespace: default}
  spec:
    selector: {matchLabels: {reboot: slow}}
    template:
      metadata: {labels: {reboot: slow}}
      spec:
        nodeSelector: *worker
        volumes: *claim
        containers:
        - name: slow
          image: lab.invalid/busybox:1
          env: *env
          command:
          - sh
          - -c
          - |
            $(LOG)
            trap 'trap "" TERM; log slow SIGTERM; sleep 15; log slow exit; exit 0' TERM
            log slow start
            (
                trap 'log child SIGTERM; exit 0' TERM
                log child start
                while :; do sleep 1d & wait; done
            ) &
            while :; do sleep 1d & wait; done
          lifecycle:
            preStop:
              exec: {command: [sh, -c, 'eval "$LOG"; log slow preStop; sleep 1; log slow preStop-done']}
          volumeMounts: [*log]
- apiVersion: apps/v1
  kind: DaemonSet
  metadata: {name: storage, namespace: storage}
  spec:
    selector: {matchLabels: {reboot: storage}}
    template:
      metadata: {labels: {reboot: storage}}
      spec:
        nodeSelector: *worker
        volumes:
        - {name: events, hostPath: *events}
        - {name: registry, hostPath: {path: /var/lib/kubelet/plugins_registry/lab, type: DirectoryOrCreate}}
        - {name: pods, hostPath: {path: /var/lib/kubelet/pods}}
        containers:
        - name: storage
          image: lab.invalid/busybox:1
          env: *env
          command: *quick
          args: [storage]
          securityContext: {privileged: true}
          volumeMounts:
          - *log
          - {name: registry, mountPath: /registration}
          - {name: pods, mountPath: /var/lib/kubelet/pods, mountPropagation: Bidirectional}
- apiVersion: apps/v1
  kind: DaemonSet
  metadata: {name: network, namespace: kube-system}
  spec:
    selector: {matchLabels: {reboot: network}}
    template:
      metadata: {labels: {reboot: network}}
      spec:
        nodeSelector: *worker
        hostNetwork: true
        priorityClassName: system-node-critical
        volumes: [{name: events, hostPath: *events}]
        containers:
        - name: network
          image: lab.invalid/busybox:1
          env: *env
          command: *quick
          args: [network]
          volumeMounts: [*log]
- apiVersion: apps/v1
  kind: DaemonSet
  metadata: {name: agent, namespace: default}
  spec:
    selector: {matchLabels: {reboot: agent}}
    template:
      metadata: {labels: {reboot: agent}}
      spec:
        nodeSelector: *worker
        volumes: *claim
        containers: [{name: agent, image: "lab.invalid/busybox:1", env: *env, command: *quick, args: [agent], volumeMounts: [*log]}]
- apiVersion: apps/v1
  kind: DaemonSet
  metadata: {name: critical, namespace: default}
  spec:
    selector: {matchLabels: {reboot: critical}}
    template:
      metadata: {labels: {reboot: critical}}
      spec:
        nodeSelector: *worker
        priorityClassName: system-node-critical
        volumes: *claim
        containers: [{name: critical, image: "lab.invalid/busybox:1", env: *env, command: *quick, args: [critical], volumeMounts: [*log]}]
- apiVersion: batch/v1
  kind: Job
  metadata: {name: never, namespace: default}
  spec:
    template:
      spec:
        nodeSelector: *worker
        restartPolicy: Never
        volumes: *claim
        containers:
        - name: never
          image: lab.invalid/busybox:1
          env: *env
          command: &job
          - sh
          - -c
          - |
            $(LOG)
            ! grep -q " $0 begin" /log/events || { log $0 complete; exit 0; }
            trap 'log $0 SIGTERM; sleep 2; log $0 exit; exit 0' TERM
            log $0 begin
            while :; do sleep 1d & wait; done
          args: [never]
          volumeMounts: [*log]
- apiVersion: batch/v1
  kind: Job
  metadata: {name: retry, namespace: default}
  spec:
    template:
      spec:
        nodeSelector: *worker
        restartPolicy: OnFailure
        volumes: *claim
        containers: [{name: retry, image: "lab.invalid/busybox:1", env: *env, command: *job, args: [retry], volumeMounts: [*log]}]
