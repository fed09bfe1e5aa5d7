"""Turns input files into units, and opens them. Every command uses this package, so all see the same inputs.

Start with `listing`, and then `opening`. Both leave broker configuration to `momlint.readers.interface`.
"""
