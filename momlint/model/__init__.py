"""Defines what momlint checks: the topology, and the message network that the readers lower to a topology."""
