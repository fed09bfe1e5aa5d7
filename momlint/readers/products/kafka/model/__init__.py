"""Defines the records of Kafka's servers, declared clusters and ACLs. Start with `servers`."""
