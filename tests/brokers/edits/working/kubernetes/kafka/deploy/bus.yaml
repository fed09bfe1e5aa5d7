apiVersion: apps/v1
kind: StatefulSet
metadata: {name: bus, namespace: works}
spec:
  replicas: 3
  serviceName: members
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: bus}}
  template:
    metadata: {labels: {app: bus, team: tolls}}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector: {matchExpressions: [{key: app, operator: In, values: [bus]}]}
      containers:
        - name: kafka
          image: apache/kafka:4.1.0
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: KAFKA_NODE_ID, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
            - {name: KAFKA_DEFAULT_REPLICATION_FACTOR, value: "3"}
            - {name: KAFKA_ADVERTISED_LISTENERS, value: "PLAINTEXT://$(POD).members:9092"}
          envFrom: [{configMapRef: {name: settings}}]
          ports: [{name: client, containerPort: 9092}, {name: peer, containerPort: 9093}]
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: members, namespace: works}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: bus}
  ports: [{name: client, port: 9092}, {name: peer, port: 9093}]
---
apiVersion: v1
kind: Service
metadata: {name: bus, namespace: works}
spec:
  selector: {app: bus}
  ports: [{port: 9092, targetPort: client}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: bus, namespace: works}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: bus}}
