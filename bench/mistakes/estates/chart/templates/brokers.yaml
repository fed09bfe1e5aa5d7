{{- range $name, $broker := .Values.brokers }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
data:
  mosquitto.conf: |
    listener 1883
    allow_anonymous true

    connection {{ $name }}-up
    address {{ $broker.peer }}:1883
    topic {{ $broker.sends }} out 1
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
spec:
  selector:
    matchLabels:
      app: {{ $name }}
  template:
    metadata:
      labels:
        app: {{ $name }}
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
            name: {{ $name }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
spec:
  selector:
    app: {{ $name }}
  ports:
    - port: 1883
{{- end }}
