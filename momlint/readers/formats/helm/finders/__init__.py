"""Finds the releases in a repository. Each module reads one way to install a chart. Start with `catalogue`."""
