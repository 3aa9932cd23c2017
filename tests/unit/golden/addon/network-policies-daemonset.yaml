apiVersion: apps/v1
kind: DaemonSet
metadata:
  labels:
    app: kube-network-policies
    triarch.dev/add-on: network-policies
  name: kube-network-policies
  namespace: kube-system
spec:
  selector:
    matchLabels:
      app: kube-network-policies
  template:
    metadata:
      annotations:
        kubectl.kubernetes.io/default-container: kube-network-policies
      labels:
        app: kube-network-policies
    spec:
      nodeSelector:
        kubernetes.io/os: linux
      hostNetwork: true
      priorityClassName: system-node-critical
      tolerations:
      - operator: Exists
      serviceAccountName: kube-network-policies
      terminationGracePeriodSeconds: 10
      containers:
      - name: kube-network-policies
        image: registry.k8s.io/networking/kube-network-policies:v1.2.0
        imagePullPolicy: IfNotPresent
        command:
        - /bin/netpol
        args:
        - --hostname-override=$(NODE_NAME)
        - --nfqueue-id=98
        - --metrics-bind-address=127.0.0.1:7649
        livenessProbe:
          httpGet:
            host: 127.0.0.1
            port: 7649
            path: /metrics
          initialDelaySeconds: 30
          timeoutSeconds: 10
        resources:
          requests:
            cpu: 50m
            memory: 50Mi
        securityContext:
          privileged: true
        env:
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        - name: KUBERNETES_SERVICE_HOST
          value: 172.18.0.192
        - name: KUBERNETES_SERVICE_PORT
          value: "6443"
        volumeMounts:
        - name: nri-plugin
          mountPath: /var/run/nri
        - name: netns
          mountPath: /var/run/netns
          mountPropagation: HostToContainer
      - name: verify
        image: ghcr.io/flannel-io/flannel:v0.28.11
        imagePullPolicy: IfNotPresent
        command: [sh, -c, trap exit TERM; sleep 2147483647 & wait]
        readinessProbe:
          exec:
            command:
            - sh
            - -c
            - |
              if ! nft list chain inet kube-network-policies postrouting 2>/dev/null | grep -q queue; then
                echo "the node lacks the controller's nftables rules. They need the kernel module nft_queue"
                exit 1
              fi
              grep -q '^ *98 ' /proc/net/netfilter/nfnetlink_queue || { echo "the controller has not opened its packet queue"; exit 1; }
          periodSeconds: 15
          timeoutSeconds: 10
          failureThreshold: 2
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
            add: [NET_ADMIN]
      volumes:
      - name: nri-plugin
        hostPath:
          path: /var/run/nri
      - name: netns
        hostPath:
          path: /var/run/netns
