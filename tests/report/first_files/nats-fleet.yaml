momlint: 1
routing: {product: nats, jetstream: true}
superclusters: {global: [eu, us]}
brokers:
  "eu-{n}": {for_each: {n: 1..3}, cluster: eu, az: "eu-{n}", jetstream: {domain: eu}, server_name: x}
  "us-{n}": {for_each: {n: 1..3}, cluster: us, az: "us-{n}", jetstream: {domain: us}}
  "truck-{n}": {count: 500, leafnode: {remotes: [eu]}, domain: truck}
links:
  - {between: [eu, us], kind: supercluster}
  - {leaf: "truck-*", hub: eu, deny_imports: ["secret.>"], credentials: x.creds}
topics:
  "gps.>": {publishers: ["truck-*"], subscribers: [us], stream: GPS, storage: file, sources: [a], consumer: durable, max_age: 1h}
  "cmd.*": {publishers: [us], subscribers: ["truck-*"], request_reply: true}
failures: {tolerate: {servers: 1, clusters: 1, gateways: 1}}
