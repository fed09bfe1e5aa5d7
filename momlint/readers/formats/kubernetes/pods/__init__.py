"""Reads the containers of a pod, with their variables and volumes. Start with `containers`."""
