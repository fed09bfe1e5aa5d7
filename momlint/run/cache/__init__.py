"""Keeps the results of ``momlint check`` between runs.

Start with `results`. It reuses the result of a whole run if its `evidence` still holds, and otherwise those of single
deployments and `steps`. `snapshots` converts what the readers return, and `store` reads and writes the cache folder.

After an edit, momlint parses the Compose files and manifests again, and runs Helm and Kustomize again. It reuses
unchanged scripts and AWS templates.

A result is not stored if it quotes a secret, reaches a time limit, fails, or starts another program, as ``--jobs`` and
NuSMV do. Standard input, ``--watch``, ``--fix``, ``--certificate``, the Python API and Windows do not use the cache.

A search of many files should read them through ``base/screening.py``, so that an unrelated edit keeps the cached
result.

A reader must keep file contents only in ``base/read_cache.py``. A dictionary in a project must not take its order from
a set, or the project's fingerprint changes in every run.
"""
