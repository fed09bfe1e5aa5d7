"""Combines a topology file with the broker configuration that it names.

Start with `description` for ``deployment``, and `manifest` for ``config``.
"""
