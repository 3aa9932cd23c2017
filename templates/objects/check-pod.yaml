# A pod of `triarch check`. The pause image is the only one on every node, so the program and its libraries come from the node.
apiVersion: v1
kind: Pod
metadata:
  name: ${pod}
  namespace: kube-system
  labels:
    triarch.dev/check: ${name}
    triarch.dev/check-role: ${role}
spec:
  nodeName: ${node}
  ${?host}hostNetwork: true
  serviceAccountName: ${name}
  ${!client}automountServiceAccountToken: false
  enableServiceLinks: false
  restartPolicy: Never
  activeDeadlineSeconds: ${#lifetime}
  terminationGracePeriodSeconds: 0
  tolerations:
  - operator: Exists
  securityContext:
    runAsNonRoot: true
    runAsUser: 65534
    runAsGroup: 65534
    seccompProfile:
      type: RuntimeDefault
    ${?client}sysctls:
    - name: net.ipv4.ping_group_range
      value: 65534 65534
  containers:
  - name: probe
    image: ${image}
    imagePullPolicy: Never
    command: [triarch, check-probe, --results, /dev/termination-log]
    terminationMessagePolicy: FallbackToLogsOnError
    env:
    - name: PATH
      value: /usr/local/bin:/usr/bin
    - name: LD_LIBRARY_PATH # for systems whose /lib is not a link into /usr
      value: /host/lib/${multiarch}:/host/lib64
    - name: RES_OPTIONS
      value: timeout:3 attempts:1
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities:
        drop: [ALL]
    volumeMounts:
    - {name: usr, mountPath: /usr, readOnly: true}
    - {name: lib, mountPath: /host/lib, readOnly: true}
    - {name: lib64, mountPath: /host/lib64, readOnly: true}
    - {name: loader, mountPath: "${loader}", readOnly: true}
  # Only in a server pod. It keeps the pod running on a node without triarch, where the kernel still answers pings.
  - name: pause
    image: ${image}
    imagePullPolicy: Never
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities:
        drop: [ALL]
  volumes:
  - name: usr
    hostPath: {path: /usr, type: Directory}
  - name: lib
    hostPath: {path: /lib, type: Directory}
  - name: lib64
    hostPath: {path: "${lib64}", type: Directory}
  - name: loader
    hostPath: {path: "${loader}", type: File}
