"""Builds a project from objects that are applied together. Start with `assembly`."""
