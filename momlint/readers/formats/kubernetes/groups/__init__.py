"""Decides which plain manifests are applied together. Start with `grouping`."""
