"""Describes the objects that definitions declare, and finds those that RabbitMQ refuses. Start with `declarations`."""
