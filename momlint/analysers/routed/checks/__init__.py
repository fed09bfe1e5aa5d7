"""Checks for routed topologies. Each ``find_*`` module provides ``find(context) -> Iterator[Draft]``.

A check is a pure function that uses no files, output or solver objects. `Context` computes shared results lazily and
caches them, so an unselected check costs nothing.
"""
