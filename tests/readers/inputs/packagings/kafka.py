"""Packages a network of MirrorMaker 2 flows."""

import json

from tests.readers.inputs.packagings.common import dump, resource

MIRROR = "org.apache.kafka.connect.mirror"


def _cluster(name):
    return {"alias": name, "bootstrapServers": f"{name}:9092"}


def packagings(network):
    flows = [(name, link) for name, links in network.items() for link in links]
    policy = f"{MIRROR}.{'Identity' if flows[0][1].variant else 'Default'}ReplicationPolicy"
    lines = [f"clusters = {', '.join(network)}", f"replication.policy.class = {policy}"]
    lines += [f"{name}.bootstrap.servers = {name}:9092" for name in network]
    connectors, old, new, script = {}, {}, {}, "#!/bin/sh\n"
    for name, link in flows:
        lines += [f"{link.peer}->{name}.enabled = true", f"{link.peer}->{name}.topics = .*{link.topic}"]
        config = {"connector.class": f"{MIRROR}.MirrorSourceConnector", "topics": f".*{link.topic}"}
        config["replication.policy.class"] = policy
        for end, cluster in (("source", link.peer), ("target", name)):
            config |= {f"{end}.cluster.alias": cluster, f"{end}.cluster.bootstrap.servers": f"{cluster}:9092"}
        connectors[f"{link.name}.json"] = json.dumps({"name": link.name, "config": config}, indent=1)
        script += f"curl -X PUT connect-{name}:8083/connectors/{link.name}/config -d '{json.dumps(config)}'\n"
        mirror = {
            "topicsPattern": config["topics"],
            "sourceConnector": {"config": {"replication.policy.class": policy}},
        }
        spec = {
            "connectCluster": name,
            "clusters": [_cluster(name) | {"config": {"group.id": link.name}}, _cluster(link.peer)],
            "mirrors": [{"sourceCluster": link.peer, "targetCluster": name, **mirror}],
        }
        old[f"{link.name}.yaml"] = dump(resource("kafka.strimzi.io/v1beta2", "KafkaMirrorMaker2", link.name, spec=spec))
        spec = {
            "target": _cluster(name) | {"groupId": link.name},
            "mirrors": [{"source": _cluster(link.peer), **mirror}],
        }
        new[f"{link.name}.yaml"] = dump(resource("streams.example/v1", "KafkaMirrorMaker2", link.name, spec=spec))
    # Only the dedicated process starts heartbeat connectors by itself.
    lines.append("emit.heartbeats.enabled = false")
    return {
        "files": {"mm2.properties": "\n".join(lines)},
        "connect": connectors,
        "curl": {"setup.sh": script},
        "strimzi v1beta2": old,
        "strimzi v1": new,
    }
