"""Translates broker configuration files into topologies, keeping the source location of each setting."""
