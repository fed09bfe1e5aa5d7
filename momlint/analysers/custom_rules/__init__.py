"""Supports custom rules (policies), which apply a built-in check with parameters from a rule file.

`form` defines the records, `read` parses rule files, and `schema` describes the files for editors.
"""
