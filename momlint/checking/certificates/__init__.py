"""Writes and verifies certificates: files of proofs that ``momlint verify`` checks without a search.

This folder opens the files that a certificate names, and passes their topologies to the checkers in `momlint.prove`.
`routed` reads a certificate and verifies the records of routed topologies. `bridged` writes and verifies those of
bridged ones, and `records` adds them to the result of a check.
"""
