"""Reads the values of the official NATS Helm chart without rendering the chart.

Start with `pods`, which builds the servers of one release from the settings that `layouts` derives. `projects` finds
the releases in values files, and `releases` finds those in Flux and Argo CD resources.

A dependency without a section in its parent's values is not read. Missing TLS, or a port that the Service lacks, is
reported only for a stated version from 1.0 whose values are known in full.
"""
