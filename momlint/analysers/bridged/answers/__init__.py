"""Answers what happens to a route or a message in a bridged topology, for the commands. Start with `routes`.

The commands import six modules:

- `routes` answers for the routes of requirements, with `results` and `walks`, and for one message, with `journeys`.
- `patterns` covers every topic pattern of every broker, for the diagram.
- `clients` extends the answers to client applications.
- `comparison` compares two versions of a topology, and `name_sets` two lists of rights.
- `store_levels` gives the failures that a store must survive.
"""
