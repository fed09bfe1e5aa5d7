"""Collects the brokers of a run, and the evidence that they belong to one deployment.

`momlint.readers.inputs.grouping` uses both. Start with `candidates`.
"""
