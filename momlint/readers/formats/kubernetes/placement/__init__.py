"""Reads the rules by which Kubernetes schedules and evicts the pods of brokers.

Start with `reading`. `model.pod_sets` defines the records that operators and charts supply. `matching` resolves
selectors to pods, for the rules in `terms`, `pins` and `budgets`. `momlint.model.network.placement` then names the pods
as members.
"""
