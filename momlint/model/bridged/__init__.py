"""Describes a bridged topology for the searches: its links, topics, requirements, stores and failure scenarios.

Start with `network`, whose `BridgedNetwork` every search reads. `filters` and `topic_sets` compare topics with filters.
"""
