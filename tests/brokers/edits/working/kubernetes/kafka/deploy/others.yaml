apiVersion: apps/v1
kind: Deployment
metadata: {name: till, namespace: works}
spec:
  selector: {matchLabels: {app: till}}
  template:
    metadata: {labels: {app: till, team: tolls}}
    spec:
      containers:
        - name: till
          image: example/till
          env: [{name: KAFKA_BOOTSTRAP_SERVERS, value: "bus:9092"}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings, namespace: works}
data:
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CONTROLLER_QUORUM_VOTERS: 0@bus-0.members:9093,1@bus-1.members:9093,2@bus-2.members:9093
  KAFKA_MIN_INSYNC_REPLICAS: "2"
  KAFKA_LOG_DIRS: /data/log
