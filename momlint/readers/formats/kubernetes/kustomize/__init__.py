"""Reads kustomizations, either directly or through ``kustomize build``.

Start with `overlays`, which builds the projects. `tree` loads the files, and `evaluation` evaluates them.
"""
