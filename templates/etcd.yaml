# The static pod of etcd, as kubeadm writes it; templates/expand.h explains ${...}.
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kubeadm.kubernetes.io/etcd.advertise-client-urls: https://${advertise_host}:2379
    triarch.dev/keys: ${?keys_mark}${keys_mark}
  labels:
    component: etcd
    tier: control-plane
  name: etcd
  namespace: kube-system
spec:
  containers:
  - command:
    - etcd
    - --advertise-client-urls=https://${advertise_host}:2379
    - --cert-file=${cert_dir}/etcd/server.crt
    - --client-cert-auth=true
    - --data-dir=${etcd_data_dir}
    - --experimental-initial-corrupt-check=true${!etcd_36}
    - --experimental-watch-progress-notify-interval=5s${!etcd_36}
    - --feature-gates=InitialCorruptCheck=true${?etcd_36}
    - --initial-advertise-peer-urls=https://${advertise_host}:2380
    - --initial-cluster=${etcd_members}
    - --initial-cluster-state=existing${?initial_cluster}
    - --key-file=${cert_dir}/etcd/server.key
    - --listen-client-urls=https://${loopback_host}:2379,https://${advertise_host}:2379
    - --listen-metrics-urls=http://${loopback_host}:2381
    - --listen-peer-urls=https://${advertise_host}:2380
    - --name=${node_name}
    - --peer-cert-file=${cert_dir}/etcd/peer.crt
    - --peer-client-cert-auth=true
    - --peer-key-file=${cert_dir}/etcd/peer.key
    - --peer-trusted-ca-file=${cert_dir}/etcd/ca.crt
    - --snapshot-count=10000
    - --trusted-ca-file=${cert_dir}/etcd/ca.crt
    - --watch-progress-notify-interval=5s${?etcd_36}
    - ${@extra_args}
    - ${@sort_args}
    env:
    - ${@extra_envs}
    - ${@sort}
    image: ${etcd_image}
    imagePullPolicy: IfNotPresent
    livenessProbe:
      failureThreshold: 8
      httpGet:
        host: ${?probe_host}${probe_host}
        ${?etcd_livez}path: /livez
        ${!etcd_livez}path: /health?exclude=NOSPACE&serializable=true
        ${?named_port}port: probe-port
        ${!named_port}port: ${#probe_port}
        scheme: ${probe_scheme}
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    name: etcd
    ${?named_port}ports:
    - containerPort: ${#probe_port}
      name: probe-port
      protocol: TCP
    ${?etcd_livez}readinessProbe:
      failureThreshold: 3
      httpGet:
        host: ${?probe_host}${probe_host}
        path: /readyz
        ${?named_port}port: probe-port
        ${!named_port}port: ${#probe_port}
        scheme: ${probe_scheme}
      periodSeconds: 1
      timeoutSeconds: 15
    resources:
      requests:
        cpu: 100m
        memory: 100Mi
    startupProbe:
      failureThreshold: ${#startup_failures}
      httpGet:
        host: ${?probe_host}${probe_host}
        ${?etcd_livez}path: /readyz
        ${!etcd_livez}path: /health?serializable=false
        ${?named_port}port: probe-port
        ${!named_port}port: ${#probe_port}
        scheme: ${probe_scheme}
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    volumeMounts:
    - mountPath: ${etcd_data_dir}
      name: etcd-data
    - mountPath: ${cert_dir}/etcd
      name: etcd-certs
    - ${@extra_mounts}
  hostNetwork: true
  priority: 2000001000
  priorityClassName: system-node-critical
  securityContext:
    seccompProfile:
      type: RuntimeDefault
  volumes:
  - hostPath:
      path: ${cert_dir}/etcd
      type: DirectoryOrCreate
    name: etcd-certs
  - hostPath:
      path: ${etcd_data_dir}
      type: DirectoryOrCreate
    name: etcd-data
  - ${@extra_volumes}
  - ${@sort}
status: {}
