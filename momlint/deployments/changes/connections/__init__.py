"""Finds an edit that separates an address from its broker (MOM854). docs/reference/connections.md states the rule.

Start with `rule`. A *site* is a set of workloads that run together. A *server* is one that an address can name.
"""
