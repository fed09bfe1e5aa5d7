"""Readers for the formats that package brokers."""
