"""Finds the applications of a repository, and attaches them to the deployments whose brokers they use.

This happens after the brokers are grouped, and never changes the grouping. Start with `attaching`.
"""
