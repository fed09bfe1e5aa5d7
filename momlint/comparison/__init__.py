"""Compares the work tree with the revision that runs, for ``check --base``.

Start with `momlint.comparison.comparing`. It leaves the rules about deployments to `momlint.deployments.changes`.
"""
