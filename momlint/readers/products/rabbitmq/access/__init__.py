"""Decides who can log in to a RabbitMQ node, and what each user may do. Start with `accounts`."""
