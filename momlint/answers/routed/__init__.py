"""Answers what happens to a route of a routed topology, for the commands. Start with `routes`.

`walks` follows and measures the messages. `why` finds the lines that one delivery depends on, `coverage` those of all
deliveries, and `difference` compares two versions.
"""
