"""Reads custom rules (policies), which apply a built-in check with parameters from a rule file.

`read` parses a rule file into the `records`.
"""
