"""Decides whether Redpanda Connect, Benthos and Bento pipelines can cause loops or duplicates."""
