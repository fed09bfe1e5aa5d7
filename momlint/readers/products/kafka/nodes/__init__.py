"""Reads the settings of a Kafka server, and decides whether it starts. Start with `server_launch`."""
