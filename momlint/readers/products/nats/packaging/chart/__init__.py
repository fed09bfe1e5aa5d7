"""Reads the values of the official NATS Helm chart without rendering the chart.

Start with `pods`, which builds the servers of one release from the settings that `layouts` derives. `projects` finds
the releases in values files, and `releases` finds those in Flux and Argo CD resources.
"""
