"""Finds and renames the names in a topology file, for the language server and the studio.

Start with `momlint.tools.fixing.refactor.names`.
"""
