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
          env: [{name: AMQP_URL, value: "amqp://till:example@bus:5672"}]
---
apiVersion: v1
kind: Secret
metadata: {name: login, namespace: works}
stringData: {password: example}
