"""Turns a question into an SMT or SMV script, and runs it on z3, another SMT solver or NuSMV.

`routed`, `bridged` and `stores` supply the data of the Jinja2 templates in ``templates/``. `choose.open_session` loads
a script into a solver, usually through `with_z3`. Start with `routed.scripts`, which works through one encoding.
"""
