"""Builds Strimzi's replication resources."""

import json

from tests.readers.products.kafka.connectors import IDENTITY


def resource(kind, name, spec, api="kafka.strimzi.io/v1beta2"):
    metadata = f"{{name: {name}, namespace: data, labels: {{strimzi.io/cluster: worker}}}}"
    return f"apiVersion: {api}\nkind: {kind}\nmetadata: {metadata}\nspec: {json.dumps(spec, indent=2)[:-1]} }}\n"


def mirror_maker(source, target, api="kafka.strimzi.io/v1beta2", name=None, **fields):
    ends = [
        {"alias": source, "bootstrapServers": f"{source}-kafka-bootstrap.data.svc.cluster.local:9093"},
        {"alias": target, "bootstrapServers": f"{target}-kafka-bootstrap:9092"},
    ]
    mirror = {"topicsPattern": "orders|bills", "sourceConnector": {"config": IDENTITY}, **fields}
    if api.endswith("/v1"):
        storage = {f"{use}StorageTopic": f"{source}-{use}" for use in ("config", "offset", "status")}
        spec = {
            "replicas": 1,
            "target": {**ends[1], "groupId": source, **storage},
            "mirrors": [{"source": ends[0], **mirror}],
        }
    else:
        spec = {"clusters": ends, "mirrors": [{"sourceCluster": source, "targetCluster": target, **mirror}]}
    return resource("KafkaMirrorMaker2", name or f"into-{target}", spec, api)
