"""Finds what a new version of a topology no longer promises, for ``diff`` and ``check --base``.

Start with `weakening`. It compares resolved topologies, so the form of the files does not matter. `routes` compares
the requirements, `failures` the failures that they must survive, and `specs` the formulas. `renames` first gives the
old brokers their new names. `check` reports the result as MOM857, at the line that `locating` finds.
"""
