"""Compares momlint with an independent walker on random deployments with requirements and colours."""
