"""Compares the containers that run brokers, and the volumes that hold their data. Start with `comparison`."""
