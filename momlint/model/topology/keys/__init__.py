"""Describes each key of the topology file, for ``explain``, the editors and the key reference.

Start with `reference`, which joins the JSON Schema with the values in `examples`.
"""
