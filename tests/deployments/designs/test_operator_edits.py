"""A breaking edit to the resources of an operator or the values of a chart fails at its line."""

import pytest

from tests.support.repositories import check, codes, inspect, run, write

pytestmark = pytest.mark.slow


def strimzi(name):
    pools = "".join(
        f"""\
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {{name: {zone}, labels: {{strimzi.io/cluster: {name}}}}}
spec:
  replicas: 1
  roles: [broker, controller]
  storage: {{type: persistent-claim, size: 1Gi}}
  template:
    pod:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions: [{{key: topology.kubernetes.io/zone, operator: In, values: [{zone}]}}]
"""
        for zone in (f"{name}-a", f"{name}-b", f"{name}-c")
    )
    return f"""\
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {{name: {name}}}
spec:
  kafka:
    version: 4.1.0
    listeners: [{{name: tls, port: 9093, type: internal, tls: true, authentication: {{type: tls}}}}]
  entityOperator: {{topicOperator: {{}}, userOperator: {{}}}}
{pools}---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {{name: {name}-mirror, labels: {{strimzi.io/cluster: {name}}}}}
spec: {{authentication: {{type: tls}}}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {{name: {name}-sales, labels: {{strimzi.io/cluster: {name}}}}}
spec: {{topicName: {"sales" if name == "live" else "live.sales"}, replicas: 3, config: {{min.insync.replicas: 2}}}}
"""


def end(name):
    return f"""
        alias: {name}
        bootstrapServers: {name}-kafka-bootstrap:9093
        tls: {{trustedCertificates: [{{secretName: {name}-cluster-ca-cert, pattern: "*.crt"}}]}}
        authentication: {{type: tls, certificateAndKey: {{secretName: {name}-mirror, certificate: crt, key: key}}}}"""


KAFKA = {
    "topology.yaml": """\
momlint: 1
deployment: deploy
design: true
routing: {product: kafka}
brokers:
  "{site}-{z}": {for_each: {site: [live, spare], z: [a, b, c]}, cluster: "{site}", zone: "{site}-{z}"}
links: [{from: live, to: spare, topics: [sales]}]
topics:
  sales: {publishers: [live], subscribers: [spare], arrives_as: live.sales, replicas: 3, min_insync_replicas: 2}
failures: {tolerate: {zones: 1}}
""",
    "deploy/kustomization.yaml": "namespace: bus\nresources: [live.yaml, spare.yaml, mirror.yaml]\n",
    "deploy/live.yaml": strimzi("live"),
    "deploy/spare.yaml": strimzi("spare"),
    "deploy/mirror.yaml": f"""\
apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata: {{name: pull}}
spec:
  replicas: 2
  target:{end("spare")}
        groupId: pull
        configStorageTopic: pull-configs
        offsetStorageTopic: pull-offsets
        statusStorageTopic: pull-status
  mirrors:
    - source:{end("live")}
      topicsPattern: sales
      sourceConnector: {{state: running, config: {{replication.factor: 3}}}}
""",
}


def rabbitmq(name, other):
    objects = {
        "Exchange": "name: sales, type: topic, durable: true",
        "Queue": "name: sales, type: quorum, durable: true",
        "Binding": "source: sales, destination: sales, destinationType: queue, routingKey: '#'",
        "Policy": f"name: pull, applyTo: exchanges, pattern: ^sales$, definition: {{federation-upstream: {other}}}",
        "Federation": f"name: {other}, uriSecret: {{name: {name}-uri}}",
    }
    named = [(kind, name, spec) for kind, spec in objects.items()]
    for user, secret, read in (("app", "", ".*"), ("link", f"importCredentialsSecret: {{name: {name}-link}}", "sales")):
        rights = (
            f"vhost: /, userReference: {{name: {name}-{user}}}, permissions: {{configure: .*, write: .*, read: {read}}}"
        )
        named += ("User", f"{name}-{user}", secret), ("Permission", f"{name}-{user}", rights)
    resources = "".join(
        f"---\napiVersion: rabbitmq.com/v1beta1\nkind: {kind}\nmetadata: {{name: {own}}}\n"
        f"spec: {{rabbitmqClusterReference: {{name: {name}}}, {spec}}}\n"
        for kind, own, spec in named
    )
    return f"""\
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata: {{name: {name}}}
spec:
  replicas: 3
  rabbitmq: {{additionalPlugins: [rabbitmq_federation]}}
{resources}---
apiVersion: v1
kind: Secret
metadata: {{name: {name}-link}}
stringData: {{username: link, password: made-up-7}}
---
apiVersion: v1
kind: Secret
metadata: {{name: {name}-uri}}
stringData: {{uri: "amqp://link:made-up-7@{other}"}}
"""


RABBITMQ = {
    "topology.yaml": """\
momlint: 1
deployment: deploy
design: true
routing: {product: rabbitmq}
brokers:
  "{site}-{n}": {for_each: {site: [eu, us], n: 1..3}, cluster: "{site}"}
links: [{between: [eu, us], kind: federation}]
topics:
  "sales.#": {publishers: [eu, us], subscribers: [eu, us], replicas: 3}
""",
    "deploy/kustomization.yaml": "namespace: bus\nresources: [eu.yaml, us.yaml]\n",
    "deploy/eu.yaml": rabbitmq("eu", "us"),
    "deploy/us.yaml": rabbitmq("us", "eu"),
}
NATS = {
    "topology.yaml": """\
momlint: 1
deployment: deploy
design: true
routing: {product: nats}
brokers:
  "hub-{n}": {for_each: {n: 1..3}, cluster: hub}
  shop:
links: [{between: [shop, hub], kind: leaf}]
topics:
  "sales.>": {publishers: [shop], subscribers: [hub], replicas: 3, placement: hub}
""",
    "deploy/hub-values.yaml": """\
fullnameOverride: hub
config:
  cluster:
    enabled: true
    replicas: 3
  jetstream: {enabled: true, merge: {domain: hub}}
  leafnodes: {enabled: true}
""",
    "deploy/shop-values.yaml": """\
fullnameOverride: shop
config:
  leafnodes:
    enabled: true
    merge: {remotes: [{url: "nats-leaf://hub:7422"}]}
""",
    "deploy/stream.yaml": """\
apiVersion: jetstream.nats.io/v1beta2
kind: Stream
metadata: {name: sales}
spec:
  name: SALES
  servers: ["nats://hub:4222"]
  subjects: ["sales.>"]
  storage: file
  replicas: 3
""",
}
ESTATES = {"kafka": KAFKA, "rabbitmq": RABBITMQ, "nats": NATS}
#: The estate, the file, the old and the new text, and the reason of the finding at that line.
EDITS = {
    "no worker": ("kafka", "mirror", "replicas: 2", "replicas: 0", "design-link-differs"),
    "paused": ("kafka", "mirror", "state: running", "state: paused", "design-link-differs"),
    "authority": ("kafka", "mirror", "live-cluster-ca", "spare-cluster-ca", "authority-of-other-cluster"),
    "certificate": ("kafka", "mirror", "live-mirror", "spare-mirror", "certificate-of-other-cluster"),
    "topic name": ("kafka", "spare", "live.sales", "live-sales", "design-store-differs"),
    "zone": ("kafka", "live", "values: [live-b]", "values: [live-c]", "design-empty-zone"),
    "nodes": ("rabbitmq", "eu", "replicas: 3", "replicas: 5", "design-cluster-differs"),
    "binding": ("rabbitmq", "eu", "'#'", "'refunds.#'", "design-narrow-binding"),
    "permission": ("rabbitmq", "us", "read: sales", "read: ^$", "design-link-differs"),
    "servers": ("nats", "hub-values", "replicas: 3", "replicas: 5", "design-cluster-differs"),
    "leaf node": ("nats", "shop-values", "enabled: true", "enabled: false", "design-link-differs"),
    "subject": ("nats", "stream", "sales.>", "sale.>", "design-missing-stream"),
}


def faults(report):
    return [code for code in codes(report) if not code.endswith("note")]


def edit(estate, name, old, new):
    """Write an estate with one edit, and return the file and the line of that edit."""
    file = f"deploy/{name}.yaml"
    text = ESTATES[estate][file]
    write(ESTATES[estate] | {file: text.replace(old, new, 1)})
    return file, text[: text.index(old)].count("\n") + 1


@pytest.mark.parametrize("estate", ESTATES)
def test_the_estate_is_proved(estate):
    write(ESTATES[estate])
    report = check()
    assert (faults(report), report.verdict.status) == ([], "proved")


@pytest.mark.parametrize("name", EDITS)
@pytest.mark.sample(4)
def test_an_edit_fails_at_its_line(name):
    *change, reason = EDITS[name]
    place = edit(*change)
    errors = [finding for finding in check().findings if finding.severity == "error"]
    assert (reason, *place) in [(finding.reason, finding.file, finding.span.start.line) for finding in errors]


def test_a_moved_listener_is_shown_beside_its_caller():
    place = edit("kafka", "live", "port: 9093", "port: 9094")
    (finding,) = check().findings
    assert place in [(other.file, other.span.start.line) for other in finding.related]


def test_the_factor_of_a_mirror_counts_only_for_a_topic_that_it_creates():
    """`MirrorSourceConnector.computeAndCreateTopicPartitions` creates only the topics that the target lacks."""
    place = edit("kafka", "mirror", "replication.factor: 3", "replication.factor: 9")
    assert check().verdict.status == "proved"
    write({"deploy/spare.yaml": KAFKA["deploy/spare.yaml"].replace("live.sales", "refunds")})
    assert place in [(finding.file, finding.span.start.line) for finding in check().findings]


def test_clusters_may_share_an_authority():
    own = "spec:\n  clientsCa: {generateCertificateAuthority: false}\n  kafka:"
    edit("kafka", "mirror", "live-mirror", "spare-mirror")
    write({"deploy/live.yaml": KAFKA["deploy/live.yaml"].replace("spec:\n  kafka:", own)})
    assert codes(check()) == []


def test_a_cluster_keeps_the_name_that_the_design_uses():
    edit("kafka", "mirror", "alias: spare", "alias: target")
    assert check().verdict.status == "proved"


def test_swapped_aliases_do_not_swap_the_clusters():
    text = KAFKA["deploy/mirror.yaml"].replace("alias: live", "alias: other").replace("alias: spare", "alias: live")
    write({file: text for file, text in KAFKA.items() if file != "topology.yaml"})
    write({"deploy/mirror.yaml": text.replace("alias: other", "alias: spare")})
    (deployment,) = inspect()
    assert [(link["from"], link["to"]) for link in deployment["links"]] == [("live", "spare")]


@pytest.mark.parametrize(
    ("password", "expected"),
    [
        ("made-up-8", ["MOM808 error"]),
        ("change-me", ["MOM808 warning"]),
        ("LINK_PASSWORD", []),
        ("'ENC[AES256_GCM,data:bWFkZQ==,type:str]'", []),
    ],
)
def test_the_password_of_a_user_is_compared_with_that_of_a_link(password, expected):
    files = {file: text for file, text in RABBITMQ.items() if file != "topology.yaml"}
    write(files | {"deploy/us.yaml": files["deploy/us.yaml"].replace("password: made-up-7", f"password: {password}")})
    assert faults(check()) == expected
    for command in ("check", "inspect"):
        assert "made-up" not in run(command, "--format", "json", ".")[1]
