"""Reads the applications that use brokers, from the settings of containers and from KEDA triggers.

Start with `reading.read_applications`. ``keys.toml`` lists the keys that identify a client.
"""
