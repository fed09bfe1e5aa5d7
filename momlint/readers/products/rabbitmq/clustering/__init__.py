"""Joins RabbitMQ nodes into clusters, and counts the copies of their queues. Start with `clusters`."""
