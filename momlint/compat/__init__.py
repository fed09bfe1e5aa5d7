"""Keeps the files and imports of earlier releases working. Every run imports this package, so it loads nothing."""
