"""Builds Kafka clients and random ACLs."""

import yaml

from momlint.cli.topologies import open_all
from momlint.run.options import ReadingOptions
from tests.readers.products.kafka.strimzi_clusters import acl


def client(name="app", port=9092, secrets=(), namespace="", **variables):
    variables = {"BOOTSTRAP_SERVERS": f"bus-kafka-bootstrap.default.svc:{port}", **variables}
    environment = [{"name": f"KAFKA_{key}", "value": value} for key, value in variables.items()]
    for number, secret in enumerate(secrets):
        environment.append({"name": f"KEY{number}", "valueFrom": {"secretKeyRef": {"name": secret, "key": "k"}}})
    spec = {"containers": [{"name": name, "image": "registry.example/app", "env": environment}]}
    metadata = {"name": name, **({"namespace": namespace} if namespace else {})}
    return "---\n" + yaml.safe_dump({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})


def hops():
    (opened,) = open_all(["."], ReadingOptions())
    return {hop.client: hop for hop in opened.joined[0].network.client_hops}


def random_acl(generator):
    return acl(
        generator.choice(["a", "a.", "a.b", "a.bc", "b", "A", "*", "*", "a*", "a.?"]),
        *generator.sample(["Read", "Write", "All", "Describe", "Create"], generator.randint(1, 2)),
        kind=generator.choice(["topic", "topic", "topic", "group", "transactionalId"]),
        pattern=generator.choice(["literal", "prefix"]),
        type=generator.choice(["allow", "allow", "allow", "deny"]),
        host=generator.choice(["*"] * 9 + ["10.0.0.1"]),
    )
