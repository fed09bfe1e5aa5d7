"""Parses manifests, and selects the objects that concern brokers. Start with `manifests`."""
