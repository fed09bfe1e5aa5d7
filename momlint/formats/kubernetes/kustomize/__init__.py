"""Reads kustomizations, either directly or through ``kustomize build``."""
