apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: upstream
spec:
  secretStoreRef: {kind: ClusterSecretStore, name: vault}
  target:
    template:
      data:
        uri: "amqp://link:{{ .password }}@rabbit.europe.example.com/freight"
  data:
    - secretKey: password
      remoteRef: {key: rabbitmq/europe, property: password}
