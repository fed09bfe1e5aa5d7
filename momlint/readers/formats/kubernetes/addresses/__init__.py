"""Finds the host names and ports that lead to a pod. Start with `networks`."""
