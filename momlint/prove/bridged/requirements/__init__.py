"""Turns ``topics``, ``publications`` and ``subscriptions`` into one list of requirements, which one proof decides.

Start with `listing`.
"""
