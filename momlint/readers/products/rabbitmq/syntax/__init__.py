"""Parses RabbitMQ's file formats and regular expressions."""
