"""Compares one process with a pool and with Spark."""
