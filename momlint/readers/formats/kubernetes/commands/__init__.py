"""Reads the ``kubectl`` and ``oc`` commands that deploy manifests, from scripts and Makefiles.

Start with `evaluation`, which finds the scripts. `kubectl` interprets their calls, and `instances` applies the result
to manifests.

- A loop over an unknown list counts as one instance.
- A Make variable is unknown if it has several assignments, or if an included file may override it.
"""
