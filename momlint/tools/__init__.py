"""Repairs, draws, edits, traces and compares topologies. Each subpackage serves one command or a few related ones."""
