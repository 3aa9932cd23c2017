# The first version of the product in product.sh. The custom resource comes before its definition and its namespace on purpose.
apiVersion: lab.invalid/v1
kind: Shelf
metadata: {name: first, namespace: shop}
spec: {size: 1}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, namespace: shop}
spec:
  selector:
    matchLabels: &labels {app: shop}
  template:
    metadata: {labels: *labels}
    spec:
      hostname: shop-v1
      nodeSelector: {kubernetes.io/hostname: host4}
      terminationGracePeriodSeconds: 1
      containers:
      - name: shop
        image: lab.invalid/v1/workload:1
        imagePullPolicy: Never
        args: [serve]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: shop, namespace: shop}
spec:
  type: LoadBalancer
  selector: {app: shop}
  ports: [{port: 80, targetPort: 8080}]
---
apiVersion: v1
kind: Secret
metadata: {name: shop, namespace: shop}
stringData: {password: swordfish-v1}
---
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: shelves.lab.invalid}
spec:
  group: lab.invalid
  scope: Namespaced
  names: {kind: Shelf, plural: shelves}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
# Only the first version has the rest. The last object exists before the product.
---
apiVersion: v1
kind: ConfigMap
metadata: {name: old, namespace: shop}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: shop}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: cluster-info, namespace: kube-public, labels: {product: shop}}
