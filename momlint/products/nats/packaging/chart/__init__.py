"""Reads the values of the official NATS Helm chart without rendering the chart."""
