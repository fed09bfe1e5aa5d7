apiVersion: jetstream.nats.io/v1beta2
kind: Stream
metadata: {name: fares, namespace: works}
spec: {name: FARES, subjects: [fares], storage: file, replicas: 3, servers: ["nats://bus:4222"]}
