"""Parses CTL and LTL specifications, such as ``AF loc = dest``, and defines the systems on which they are checked.

Start with `reading`. It parses the `syntax` of a formula, and resolves its names with the `vocabulary` of a topology.
`systems` defines what the model checkers in `momlint.prove` read and return.
"""
