"""Reads NetworkPolicies, and decides which connections between pods they allow.

Start with `reading`, which converts the objects to records. `evaluation` checks a connection against those records.
"""
