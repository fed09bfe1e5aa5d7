"""Attaches set-up scripts, Terraform providers and documents to the brokers that they configure.

Start with `setup_targets`.
"""
