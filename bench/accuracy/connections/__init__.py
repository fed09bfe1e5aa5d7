"""Measures what ``check --base`` reports about connections, after recorded edits and over real commits."""
