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
          env: [{name: NATS_URL, value: "nats://bus:4222"}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings, namespace: works}
data:
  nats.conf: |
    server_name: $POD
    jetstream { store_dir: /data }
    cluster {
      name: bus
      port: 6222
      routes: ["nats://bus-0.members:6222", "nats://bus-1.members:6222", "nats://bus-2.members:6222"]
    }
