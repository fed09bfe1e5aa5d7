"""Validates one document against the models, and reports each mistake at its source location.

Start with `validate`.
"""
