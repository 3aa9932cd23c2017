# The static pod of kube-apiserver, as kubeadm writes it; templates/expand.h explains ${...}.
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint: ${advertise_host}:${bind_port}
    triarch.dev/keys: ${?keys_mark}${keys_mark}
  labels:
    component: kube-apiserver
    tier: control-plane
  name: kube-apiserver
  namespace: kube-system
spec:
  containers:
  - command:
    - kube-apiserver
    - --advertise-address=${advertise_address}
    - --allow-privileged=true
    - --authorization-mode=Node,RBAC${!authorization_config}
    - --client-ca-file=${cert_dir}/ca.crt
    - --enable-admission-plugins=NodeRestriction
    - --enable-bootstrap-token-auth=true
    - --etcd-cafile=${?etcd_ca_file}${etcd_ca_file}
    - --etcd-certfile=${?etcd_cert_file}${etcd_cert_file}
    - --etcd-keyfile=${?etcd_key_file}${etcd_key_file}
    - --etcd-servers=${etcd_servers}
    - --kubelet-client-certificate=${cert_dir}/apiserver-kubelet-client.crt
    - --kubelet-client-key=${cert_dir}/apiserver-kubelet-client.key
    - --kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname
    - --proxy-client-cert-file=${cert_dir}/front-proxy-client.crt
    - --proxy-client-key-file=${cert_dir}/front-proxy-client.key
    - --requestheader-allowed-names=front-proxy-client
    - --requestheader-client-ca-file=${cert_dir}/front-proxy-ca.crt
    - --requestheader-extra-headers-prefix=X-Remote-Extra-
    - --requestheader-group-headers=X-Remote-Group
    - --requestheader-username-headers=X-Remote-User
    - --secure-port=${bind_port}
    - --service-account-issuer=https://kubernetes.default.svc.${dns_domain}
    - --service-account-key-file=${cert_dir}/sa.pub
    - --service-account-signing-key-file=${cert_dir}/sa.key
    - --service-cluster-ip-range=${service_subnet}
    - --tls-cert-file=${cert_dir}/apiserver.crt
    - --tls-private-key-file=${cert_dir}/apiserver.key
    - ${@extra_args}
    - ${@sort_args}
    env:
    - ${@proxy_envs}
    - ${@extra_envs}
    - ${@sort}
    image: ${image_repository}/kube-apiserver:${kubernetes_tag}
    imagePullPolicy: IfNotPresent
    livenessProbe:
      failureThreshold: 8
      httpGet:
        host: ${?probe_host}${probe_host}
        path: /livez
        ${?named_port}port: probe-port
        ${!named_port}port: ${#bind_port}
        scheme: HTTPS
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    name: kube-apiserver
    ${?named_port}ports:
    - containerPort: ${#bind_port}
      name: probe-port
      protocol: TCP
    readinessProbe:
      failureThreshold: 3
      httpGet:
        host: ${?probe_host}${probe_host}
        path: /readyz
        ${?named_port}port: probe-port
        ${!named_port}port: ${#bind_port}
        scheme: HTTPS
      periodSeconds: 1
      timeoutSeconds: 15
    resources:
      requests:
        cpu: 250m
    startupProbe:
      failureThreshold: ${#startup_failures}
      httpGet:
        host: ${?probe_host}${probe_host}
        path: /livez
        ${?named_port}port: probe-port
        ${!named_port}port: ${#bind_port}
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
    - ${@ca_mounts}
    - ${@etcd_mounts}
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
  - ${@ca_volumes}
  - ${@etcd_volumes}
  - ${@extra_volumes}
  - ${@sort}
status: {}
