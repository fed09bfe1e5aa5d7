"""Reads the releases of charts whose templates are not in the repository.

`sources` identifies a release's chart, and `releases` collects its values. A product's adapter derives `workloads` from
those `values`, and `expansion` adds them to a cluster. Start with `expansion`.
"""
