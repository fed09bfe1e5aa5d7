"""Checks what the readers have found in broker configuration, beyond the topologies that it forms.

Start with `checks`, which applies the passes in this folder and the comparison of `designs`. `changes` compares two
revisions, for ``--base``.
"""
