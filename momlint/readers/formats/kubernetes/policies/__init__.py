"""Reads NetworkPolicies, and decides which connections between pods they allow.

Start with `reading`, which converts the objects to records. `evaluation` checks a connection against those records.

A connection is assumed to work if it depends on one of these:

- An ``ipBlock``, a placeholder, a malformed policy, or a rule for the ports of Linkerd or Istio (4143 and 15008).
- A namespace that only one of the objects states, or the labels of a namespace that no object defines or a script
  changes.
- Labels or port names that an operator or controller adds, or the pods of a chart that was not rendered.
- A policy elsewhere in the repository, except in another overlay with the same broker, or a patch of a policy.
- A Cilium, Calico or cluster-wide policy, such as an AdminNetworkPolicy, that may apply to either namespace.
- ``hostNetwork``, or an outer address, which may be in another cluster.
- An unusual DNS rule, ``NAME_SERVICE_HOST`` variables, NodeLocal DNSCache or the pod's own DNS settings.
"""
