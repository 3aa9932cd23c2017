# The static pod of kube-controller-manager, as kubeadm writes it; templates/expand.h explains ${...}.
apiVersion: v1
kind: Pod
metadata:
  annotations:
    triarch.dev/keys: ${?keys_mark}${keys_mark}
  labels:
    component: kube-controller-manager
    tier: control-plane
  name: kube-controller-manager
  namespace: kube-system
spec:
  containers:
  - command:
    - kube-controller-manager
    - --allocate-node-cidrs=true${?pod_subnet}
    - --authentication-kubeconfig=/etc/kubernetes/controller-manager.conf
    - --authorization-kubeconfig=/etc/kubernetes/controller-manager.conf
    - --bind-address=127.0.0.1
    - --client-ca-file=${cert_dir}/ca.crt
    - --cluster-cidr=${?pod_subnet}${pod_subnet}
    - --cluster-name=${cluster_name}
    - --cluster-signing-cert-file=${signing_cert}
    - --cluster-signing-key-file=${signing_key}
    - --controllers=*,bootstrapsigner,tokencleaner
    - --kubeconfig=/etc/kubernetes/controller-manager.conf
    - --leader-elect=true
    - --requestheader-client-ca-file=${cert_dir}/front-proxy-ca.crt
    - --root-ca-file=${cert_dir}/ca.crt
    - --service-account-private-key-file=${cert_dir}/sa.key
    - --service-cluster-ip-range=${?pod_subnet}${service_subnet}
    - --use-service-account-credentials=true
    - ${@extra_args}
    - ${@sort_args}
    env:
    - ${@proxy_envs}
    - ${@extra_envs}
    - ${@sort}
    image: ${image_repository}/kube-controller-manager:${kubernetes_tag}
    imagePullPolicy: IfNotPresent
    livenessProbe:
      failureThreshold: 8
      httpGet:
        host: ${?probe_host}${probe_host}
        path: /healthz
        ${?named_port}port: probe-port
        ${!named_port}port: 10257
        scheme: HTTPS
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    name: kube-controller-manager
    ${?named_port}ports:
    - containerPort: 10257
      name: probe-port
      protocol: TCP
    resources:
      requests:
        cpu: 200m
    startupProbe:
      failureThreshold: ${#startup_failures}
      httpGet:
        host: ${?probe_host}${probe_host}
        path: /healthz
        ${?named_port}port: probe-port
        ${!named_port}port: 10257
        scheme: HTTPS
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    volumeMounts:
    - mountPath: /etc/ssl/certs
      name: ca-certs
      readOnly: true
    - mountPath: ${cert_dir}
      name: k8s-certs
      readOnly: true
    - mountPath: /etc/kubernetes/controller-manager.conf
      name: kubeconfig
      readOnly: true
    - ${?flexvolume_dir}mountPath: ${?flexvolume_dir}${flexvolume_dir}
      ${?flexvolume_dir}name: flexvolume-dir
    - ${@ca_mounts}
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
      path: /etc/ssl/certs
      type: DirectoryOrCreate
    name: ca-certs
  - hostPath:
      path: ${cert_dir}
      type: DirectoryOrCreate
    name: k8s-certs
  - hostPath:
      path: /etc/kubernetes/controller-manager.conf
      type: FileOrCreate
    name: kubeconfig
  - ${?flexvolume_dir}hostPath:
      path: ${?flexvolume_dir}${flexvolume_dir}
      type: DirectoryOrCreate
    ${?flexvolume_dir}name: flexvolume-dir
  - ${@ca_volumes}
  - ${@extra_volumes}
  - ${@sort}
status: {}
