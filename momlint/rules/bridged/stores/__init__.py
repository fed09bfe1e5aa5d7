"""Reports the replicated stores that stop accepting writes, or that lose acknowledged ones.

Read `stage` first. `availability` runs the searches of `momlint.prove.bridged.stores`. `clusters`, `domains` and
`streams` word their results, and `remedies` chooses the advice.
"""
