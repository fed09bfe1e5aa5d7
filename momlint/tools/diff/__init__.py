"""Compares two versions of a bridged topology or a deployment, for ``momlint diff``.

Start with `momlint.tools.diff.review`.
"""
