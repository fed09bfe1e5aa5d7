apiVersion: apps/v1
kind: StatefulSet
metadata: {name: bus, namespace: works}
spec:
  replicas: 3
  serviceName: members
  selector: {matchLabels: {app: bus}}
  template:
    metadata: {labels: {app: bus, team: tolls}}
    spec:
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          minDomains: 3
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: bus}}
      containers:
        - name: nats
          image: nats:2.11
          args: [--config, /etc/nats/nats.conf]
          env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
          ports: [{name: client, containerPort: 4222, protocol: TCP}]
          volumeMounts: [{name: data, mountPath: /data}, {name: settings, mountPath: /etc/nats, readOnly: true}]
      volumes: [{name: settings, configMap: {name: settings, items: [{key: nats.conf, path: nats.conf}]}}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: members, namespace: works}
spec:
  clusterIP: None
  selector: {app: bus}
  ports: [{port: 6222}]
---
apiVersion: v1
kind: Service
metadata: {name: bus, namespace: works}
spec:
  type: ClusterIP
  selector: {app: bus, team: tolls}
  ports: [{name: client, port: 4222, targetPort: 4222, protocol: TCP}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: bus, namespace: works}
spec:
  minAvailable: 60%
  selector: {matchExpressions: [{key: app, operator: In, values: [bus]}]}
