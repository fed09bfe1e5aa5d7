apiVersion: v1
kind: ConfigMap
metadata:
  name: hub
  namespace: office
data:
  mosquitto.conf: |
    listener 1883
    allow_anonymous true

    connection peer
    address edge.plant.svc:1883
    topic sensors/# out 1
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: hub
  namespace: office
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
  namespace: office
spec:
  selector:
    app: hub
  ports:
    - port: 1883
