"""Analyses event delivery over a tree of sites: routing, ordering and failover to standby brokers."""
