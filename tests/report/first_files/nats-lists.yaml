momlint: 1
routing: {product: nats}
brokers:
  - {name: hub1, cluster: hub, jetstream: true, port: 4222}
  - {name: hub2, cluster: hub, jetstream: true, port: 4222}
  - {name: hub3, cluster: hub, jetstream: true, port: 4222}
  - {name: edge1, leaf: true}
  - {name: edge2, leaf: true}
links:
  - {mesh: [hub1, hub2, hub3]}
  - {from: edge1, to: hub, type: leafnode, allow: ["telemetry.>"], account: APP, tls: true}
  - {from: edge2, to: hub, type: leafnode, allow: ["telemetry.>"], account: APP, tls: true}
topics:
  - {subject: "telemetry.>", publishers: [edge1, edge2], subscribers: [hub], queue_group: workers}
  - {subject: "secret.>", publishers: [hub], only: [hub]}
failures: {tolerate: 1}
