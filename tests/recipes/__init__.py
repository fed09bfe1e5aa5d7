"""Tests each extension recipe in ``docs/contributing/`` with a small example."""
