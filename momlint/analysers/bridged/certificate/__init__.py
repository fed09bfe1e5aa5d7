"""Writes and checks certificates of bridged topologies. It shares no topic classes or reductions with the search."""
