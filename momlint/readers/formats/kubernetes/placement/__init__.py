"""Reads the rules by which Kubernetes schedules and evicts the pods of brokers.

Start with `reading`. `model.cluster` defines the records that operators and charts supply. `selectors` resolves label
selectors to pods, for the rules in `affinity` and `budgets`. `momlint.model.network.placement` then names the pods as
members.

A disruption budget applies if it is in the cluster's kustomization or rendered chart, or beside its plain manifests or
values file. Two plain manifests in different folders must state the same namespace. A budget does not apply beside a
kustomization that omits it, in another overlay or environment, or nearer to another definition of the cluster. Anywhere
else, its effect is unknown.
"""
