"""Builds the settings of a replication connector."""

IDENTITY = {"replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"}


def config(source, target, **more):
    return {
        "name": f"{source}-to-{target}",
        "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector",
        "source.cluster.alias": source,
        "target.cluster.alias": target,
        "source.cluster.bootstrap.servers": f"{source}:9092",
        "target.cluster.bootstrap.servers": f"{target}:9092",
        "topics": "orders",
        **more,
    }
