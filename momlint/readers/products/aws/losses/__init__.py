"""Finds what stops a link apart from permissions: AWS refuses to deploy it, replaces it or silently drops its messages.

Start with `assess`, which runs the checks in the other modules. Every check yields the `Assessment` records of
`assessment`.
"""
