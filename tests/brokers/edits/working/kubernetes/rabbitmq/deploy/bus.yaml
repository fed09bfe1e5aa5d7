apiVersion: apps/v1
kind: Deployment
metadata: {name: bus, namespace: works, labels: {app: bus}}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector: {matchLabels: {app: bus}}
  template:
    metadata: {labels: {app: bus, team: tolls}}
    spec:
      hostname: bus
      containers:
        - name: rabbitmq
          image: rabbitmq:4.1-management
          env:
            - {name: RABBITMQ_DEFAULT_USER, value: till}
            - {name: RABBITMQ_DEFAULT_PASS, valueFrom: {secretKeyRef: {name: login, key: password}}}
          ports: [{name: client, containerPort: 5672}]
          readinessProbe: {tcpSocket: {port: client}}
          resources: {requests: {memory: 256Mi}}
          volumeMounts: [{name: data, mountPath: /var/lib/rabbitmq}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
---
apiVersion: v1
kind: Service
metadata: {name: bus, namespace: works}
spec:
  type: NodePort
  selector: {app: bus}
  ports: [{name: client, port: 5672, targetPort: client}, {name: web, port: 15672, nodePort: 30072}]
