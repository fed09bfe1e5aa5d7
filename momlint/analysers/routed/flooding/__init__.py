"""Checks within a bound that the recovery protocol makes brokers agree on a colour despite delayed or lost messages."""
