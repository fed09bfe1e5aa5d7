"""Reads the ``kubectl`` and ``oc`` commands that deploy manifests, from scripts and Makefiles.

Start with `evaluation`, which finds the scripts. `kubectl` interprets their calls, and `instances` applies the result
to manifests.
"""
