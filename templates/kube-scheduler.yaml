# The static pod of kube-scheduler, as kubeadm writes it; templates/expand.h explains ${...}.
apiVersion: v1
kind: Pod
metadata:
  annotations:
    triarch.dev/keys: ${?keys_mark}${keys_mark}
  labels:
    component: kube-scheduler
    tier: control-plane
  name: kube-scheduler
  namespace: kube-system
spec:
  containers:
  - command:
    - kube-scheduler
    - --authentication-kubeconfig=/etc/kubernetes/scheduler.conf
    - --authorization-kubeconfig=/etc/kubernetes/scheduler.conf
    - --bind-address=127.0.0.1
    - --kubeconfig=/etc/kubernetes/scheduler.conf
    - --leader-elect=true
    - ${@extra_args}
    - ${@sort_args}
    env:
    - ${@proxy_envs}
    - ${@extra_envs}
    - ${@sort}
    image: ${image_repository}/kube-scheduler:${kubernetes_tag}
    imagePullPolicy: IfNotPresent
    livenessProbe:
      failureThreshold: 8
      httpGet:
        host: ${?probe_host}${probe_host}
        ${?scheduler_livez}path: /livez
        ${!scheduler_livez}path: /healthz
        ${?named_port}port: probe-port
        ${!named_port}port: 10259
        scheme: HTTPS
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    name: kube-scheduler
    ${?named_port}ports:
    - containerPort: 10259
      name: probe-port
      protocol: TCP
    ${?scheduler_livez}readinessProbe:
      failureThreshold: 3
      httpGet:
        host: ${?probe_host}${probe_host}
        path: /readyz
        ${?named_port}port: probe-port
        ${!named_port}port: 10259
        scheme: HTTPS
      periodSeconds: 1
      timeoutSeconds: 15
    resources:
      requests:
        cpu: 100m
    startupProbe:
      failureThreshold: ${#startup_failures}
      httpGet:
        host: ${?probe_host}${probe_host}
        ${?scheduler_livez}path: /livez
        ${!scheduler_livez}path: /healthz
        ${?named_port}port: probe-port
        ${!named_port}port: 10259
        scheme: HTTPS
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    volumeMounts:
    - mountPath: /etc/kubernetes/scheduler.conf
      name: kubeconfig
      readOnly: true
    - ${@extra_mounts}
    - ${@sort}
  hostNetwork: true
  priority: 2000001000
  priorityClassName: system-node-critical
  securityContext:
    seccompProfile:
      type: RuntimeDefault
  volumes:
  - hostPath:
      path: /etc/kubernetes/scheduler.conf
      type: FileOrCreate
    name: kubeconfig
  - ${@extra_volumes}
  - ${@sort}
status: {}
