"""Reads the releases of charts whose templates are not in the repository.

`releases` identifies a release's chart and collects its values. A product's adapter derives workloads from those
values, with the records in `adapters`. Start with `expansion`, which adds the workloads to a cluster.
"""
