"""Reads brokers from configuration files and packaged projects.

Start with `brokers` and `packages`.
"""
