"""Runs Helm and Kustomize, and maps their output back to the source files. Start with `programs`."""
