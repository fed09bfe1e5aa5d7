"""Two Strimzi clusters with a mirror in one Kubernetes cluster that spans two sites, and their design."""

CLUSTER = """\
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: NAME}
spec:
  kafka:
    listeners: [{name: plain, port: 9092, type: internal, tls: false}]
    config: {default.replication.factor: 3, min.insync.replicas: 2}
  entityOperator: {topicOperator: {}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: NAME-nodes, labels: {strimzi.io/cluster: NAME}}
spec:
  replicas: 3
  roles: [broker, controller]
  storage: {type: persistent-claim, size: 1Gi}
"""
CONTROLLERS = """\
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: voters, labels: {strimzi.io/cluster: west}}
spec: {replicas: 2, roles: [controller], storage: {type: persistent-claim, size: 1Gi}}
"""
MIRROR = """\
apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata: {name: mirror}
spec:
  replicas: 1
  target:
    alias: west
    bootstrapServers: west-kafka-bootstrap:9092
    groupId: mirror
    configStorageTopic: __mirror-config
    offsetStorageTopic: __mirror-offsets
    statusStorageTopic: __mirror-status
  mirrors:
    - source: {alias: east, bootstrapServers: "east-kafka-bootstrap:9092"}
      topicsPattern: orders
      sourceConnector:
        config: {replication.factor: 3}
"""
DESIGN = """\
momlint: 1
deployment: .
design: true
routing: {product: kafka}
brokers:
  "{r}-{n}": {for_each: {r: [east, west], n: 1..3}, cluster: "{r}", site: "{r}", zone: "{r}-{n}"}
links: [{from: east, to: west, topics: [orders]}]
topics:
  orders: {publishers: [east], subscribers: [east], arrives_as: "*orders", durable: true,
           replicas: 3, min_insync_replicas: 2}
failures:
  tolerate: {sites: 1}
  takeover: {east: [west]}
"""
FILES = {
    "kustomization.yaml": "resources: [east.yaml, west.yaml, mirror.yaml]\n",
    "east.yaml": CLUSTER.replace("NAME", "east"),
    "west.yaml": CLUSTER.replace("NAME", "west"),
    "mirror.yaml": MIRROR,
    "topology.yaml": DESIGN,
}
