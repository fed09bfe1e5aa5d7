"""Creates and checks the certificates of routed topologies.

Start with `costs`, which checks the claims and explains why they prove delivery. `inputs` extracts its input from a
topology. `form` defines the file format, `making` builds the record for a topology, and `checker` checks a whole
record. This module imports none of them, so that `costs` can be loaded on its own.

A certificate proves delivery. It also claims that the paths are shortest, and that ties follow the order of
``brokers``, if that holds for every broker in every scenario. With ``after_failure: heal``, these two claims about
tables concern only normal operation. The checker refuses ambiguous rows.
"""
