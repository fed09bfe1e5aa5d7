"""Readers for the formats that deploy brokers, such as Compose, Kubernetes, Terraform and shell scripts.

Each subpackage reads one format and returns a `Project` of services. The modules at this level hold what several
formats share. Start with `model`, which defines those records, and then `registry`, which lists the formats.
"""
