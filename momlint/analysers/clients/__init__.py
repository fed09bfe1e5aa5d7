"""Checks safety properties of any number of publish/subscribe clients of one broker."""
