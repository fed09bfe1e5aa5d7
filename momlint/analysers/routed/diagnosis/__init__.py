"""Derive root causes from the failed deliveries that the engines find."""
