"""Searches a whole topology for loops and duplicates. Start with `search`."""
