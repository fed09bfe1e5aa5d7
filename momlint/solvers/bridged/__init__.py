"""Encodes the questions about a bridged topology for an SMT solver.

Start with `flow`, which encodes the hops of one topic class. `failures` and `tolerance` let the solver choose a
failure.
"""
