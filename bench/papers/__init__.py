"""Reproduces the five source documents, with one module for each. Start with `__main__`.

Each ``bench_*`` module repeats one of their experiments at a larger size.
"""
