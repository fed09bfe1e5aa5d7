"""Implements the rules for publish/subscribe clients, one per module."""
