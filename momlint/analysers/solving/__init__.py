"""Run z3, bitwuzla, the pysmt solvers and NuSMV within time and resource limits. This package has no broker logic.

Start with `session`, the interface that all SMT solvers share. `choose` opens a session, and each ``with_*`` module
implements one. `cores` and `optimising` use features that only z3 has.
"""
