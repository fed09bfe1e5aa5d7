"""Creates and checks certificates: proofs of a passing check that a small independent program can confirm.

In `routed` and `bridged`, the module `making` finds a proof. The other modules check it for ``momlint verify``, and
share no search with the engines. Start with `routed.costs`.
"""
