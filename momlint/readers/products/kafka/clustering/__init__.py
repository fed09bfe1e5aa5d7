"""Checks that Kafka's servers form a cluster, and counts the copies of its topics. Start with `stores`."""
