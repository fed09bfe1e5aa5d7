"""Parses, checks and prints CTL and LTL specifications. The analysers supply the models."""
