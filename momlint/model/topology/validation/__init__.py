"""Validates one document against the models, and reports each mistake at its source location.

Start with `validate`. `mistakes` words the findings, and loads only for an invalid file.
"""
