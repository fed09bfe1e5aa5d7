apiVersion: v1
kind: ConfigMap
metadata:
  name: ${SITE}
  namespace: plant
data:
  mosquitto.conf: |
    listener 1883
    allow_anonymous true

    connection peer
    address ${PEER}:1883
    topic sensors/# out 1
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ${SITE}
  namespace: plant
spec:
  selector:
    matchLabels:
      app: ${SITE}
  template:
    metadata:
      labels:
        app: ${SITE}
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
            name: ${SITE}
---
apiVersion: v1
kind: Service
metadata:
  name: ${SITE}
  namespace: plant
spec:
  selector:
    app: ${SITE}
  ports:
    - port: 1883
