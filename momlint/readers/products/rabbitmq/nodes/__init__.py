"""Reads the settings, plugins and identity of one RabbitMQ node. Start with `node_config`."""
