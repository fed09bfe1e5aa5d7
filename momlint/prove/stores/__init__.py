"""Decides whether one replicated store stays writable, from the members and the placement of its cluster.

Read `outages` first. It covers failed members, and `domains` covers the machines, zones and drains of Kubernetes.
Neither knows of routes. `momlint.prove.bridged.stores` finds the stores that a route needs.
"""
