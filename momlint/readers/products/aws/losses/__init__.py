"""Finds what stops a link apart from permissions: AWS refuses to deploy it, replaces it or silently drops its messages.

Start with `judge`, which runs the check in each other module. Every check yields the `Assessment` records of
`assessment`.
"""
