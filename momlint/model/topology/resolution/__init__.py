"""Resolves the names in validated documents to indices, with one module for each section.

Start with `resolve`.
"""
