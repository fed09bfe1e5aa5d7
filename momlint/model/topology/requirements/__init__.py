"""Prepares the entries of ``topics`` for resolution.

`clients` finds the named clients, `required_messages` reads each ``message``, and `dividing` assigns the entries to
topologies. Start with `clients`.
"""
