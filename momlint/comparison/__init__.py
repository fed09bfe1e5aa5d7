"""Compares the work tree with the revision that runs, for ``check --base``.

Start with `momlint.comparison.comparing`.
"""
