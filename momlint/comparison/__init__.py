"""Compares the work tree with the revision that runs, for ``check --base``.

Start with `comparing`. `proofs` fails a change that loses a proof, `promises` reports one that requires less, and
`causes` finds the changed line behind a new finding. The rules about deployments are in `momlint.deployments.changes`.
"""
