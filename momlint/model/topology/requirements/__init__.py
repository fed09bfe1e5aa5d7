"""Prepares the entries of ``topics`` for resolution.

`client_entries` finds the named clients, `required_messages` reads each ``message``, and `dividing` assigns the entries
to topologies. `plain_clients` tells the names of clients from those of brokers. Start with `client_entries`.
"""
