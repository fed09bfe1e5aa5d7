"""Finds the changed line that causes a finding."""
