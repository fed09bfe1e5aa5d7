"""Resolves the addresses in broker configuration to brokers, without DNS.

Start with `resolving`.
"""
