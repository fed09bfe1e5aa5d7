"""Writes and checks certificates of loop freedom. It shares no topic classes or reductions with the search."""
