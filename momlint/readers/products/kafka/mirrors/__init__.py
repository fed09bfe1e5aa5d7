"""Reads MirrorMaker 1, MirrorMaker 2 and the replication connectors of Kafka Connect. Start with `flows`."""
