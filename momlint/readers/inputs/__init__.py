"""Recognises the input files, groups brokers into deployments, and reads those.

Start with `grouping`, which finds the deployments, and `deployment`, which opens one. `momlint.model.units` defines the
records and the terms. A run uses `discovery`, `reading`, `setups`, `addresses`, `groups`, `paths`, `clients` and
`topology_files`, in that order.
"""
