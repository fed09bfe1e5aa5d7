"""Keeps the results of ``momlint check`` between runs.

Start with `results`. It reuses the result of a whole run if its `evidence` still holds. Otherwise `table` and `units`
reuse the results of single steps and deployments. `store` reads and writes the cache folder.
"""
