apiVersion: v1
kind: ConfigMap
metadata:
  name: hub
data:
  mosquitto.conf: |
    listener 1883
    allow_anonymous true

    connection peer
    address edge:1883
    topic commands/# out 1
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: hub
spec:
  selector:
    matchLabels:
      app: hub
  template:
    metadata:
      labels:
        app: hub
    spec:
      containers:
        - name: broker
          image: eclipse-mosquitto:2
          volumeMounts:
            - name: config
              mountPath: /mosquitto/config
      volumes:
        - name: config
          configMap:
            name: hub
---
apiVersion: v1
kind: Service
metadata:
  name: hub
spec:
  selector:
    app: hub
  ports:
    - port: 1883
