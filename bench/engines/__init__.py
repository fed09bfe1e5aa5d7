"""Measures the constants from which momlint estimates the time of a query."""
