"""Builds two Strimzi clusters in overlays of their own, a mirror between them, and their design."""

from tests.readers.products.kafka.strimzi_clusters import acl

ZONES = ("a", "b", "c")
APPLICATION = [acl("orders", "Read", "Write"), acl("*", "Read", kind="group")]
WORKER = [acl("pull", "Read", kind="group"), acl("pull-", "All", pattern="prefix")]
COPIES = acl("east.orders", "Write", "Alter")
DESIGN = """\
momlint: 1
deployment: .
design: true
routing: {product: kafka}
brokers:
  "{site}-{z}": {for_each: {site: [east, west], z: [a, b, c]}, cluster: "{site}", site: "{site}", zone: "{site}-{z}"}
links: [{from: east, to: west, topics: [orders]}]
topics:
  orders: {publishers: [east], subscribers: [east], replicas: 3}
"""
MIRROR = """\
apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata: {name: pull}
spec:
  replicas: 2
  target:
    alias: west
    bootstrapServers: west-kafka-bootstrap:9093
    tls: {trustedCertificates: [{secretName: west-cluster-ca-cert, pattern: "*.crt"}]}
    authentication: {type: tls, certificateAndKey: {secretName: pull-target, certificate: crt, key: key}}
    groupId: pull
    configStorageTopic: pull-configs
    offsetStorageTopic: pull-offsets
    statusStorageTopic: pull-status
  mirrors:
    - source:
        alias: east
        bootstrapServers: kafka.east.example.com:9094
        tls: {trustedCertificates: [{secretName: east-cluster-ca-cert, pattern: "*.crt"}]}
        authentication: {type: tls, certificateAndKey: {secretName: pull-source, certificate: crt, key: key}}
      topicsPattern: orders
      sourceConnector: {config: {replication.factor: 3}}
"""


def cluster(name):
    return f"""\
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {{name: {name}}}
spec:
  kafka:
    version: 4.4.0
    listeners:
      - {{name: tls, port: 9093, type: internal, tls: true, authentication: {{type: tls}}}}
      - name: outer
        port: 9094
        type: loadbalancer
        tls: true
        authentication: {{type: tls}}
        configuration: {{bootstrap: {{alternativeNames: [kafka.{name}.example.com]}}}}
    authorization: {{type: simple}}
    rack: {{topologyKey: topology.kubernetes.io/zone}}
    config: {{default.replication.factor: 3, min.insync.replicas: 2, delete.topic.enable: false}}
  entityOperator: {{topicOperator: {{}}, userOperator: {{}}}}
"""


def pool(name, cluster_name, zones, roles="broker, controller", replicas=1):
    return f"""\
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {{name: {name}, labels: {{strimzi.io/cluster: {cluster_name}}}}}
spec:
  replicas: {replicas}
  roles: [{roles}]
  storage: {{type: persistent-claim, size: 1Gi}}
  template:
    pod:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions: [{{key: topology.kubernetes.io/zone, operator: In, values: [{zones}]}}]
"""


def pools(name):
    return "".join(pool(f"{name}-{zone}", name, f"{name}-{zone}") for zone in ZONES)


def topic(name, cluster_name, partitions=1):
    return f"""\
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {{name: {name}, labels: {{strimzi.io/cluster: {cluster_name}}}}}
spec: {{partitions: {partitions}, replicas: 3}}
"""


def user(name, cluster_name, *acls):
    entries = "".join(f"      - {entry}\n" for entry in acls)
    return f"""\
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {{name: {name}, labels: {{strimzi.io/cluster: {cluster_name}}}}}
spec:
  authentication: {{type: tls}}
  authorization:
    type: simple
    acls:
{entries}"""


SOURCE_USER = user("pull-source", "east", acl("orders", "Read"))
EAST = {
    "east/kustomization.yaml": "namespace: bus\nresources: [cluster.yaml, pools.yaml, topics.yaml, users.yaml]\n",
    "east/cluster.yaml": cluster("east"),
    "east/pools.yaml": pools("east"),
    "east/topics.yaml": topic("orders", "east"),
    "east/users.yaml": user("shop", "east", *APPLICATION) + SOURCE_USER,
}
WEST = {
    "west/kustomization.yaml": EAST["east/kustomization.yaml"].replace("]", ", mirror.yaml]"),
    "west/cluster.yaml": cluster("west"),
    "west/pools.yaml": pools("west"),
    "west/topics.yaml": topic("east.orders", "west"),
    "west/users.yaml": user("pull-target", "west", *WORKER, COPIES),
    "west/mirror.yaml": MIRROR,
}
FILES = EAST | WEST | {"topology.yaml": DESIGN}


def edited(file, old, new, files=FILES):
    """Return one file with a replacement."""
    assert old in files[file]
    return {file: files[file].replace(old, new)}
