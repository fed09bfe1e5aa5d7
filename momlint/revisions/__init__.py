"""Reads an earlier revision from Git, and finds the files and lines that a change edits."""
