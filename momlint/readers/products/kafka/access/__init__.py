"""Decides who can log in to a Kafka cluster, and what each user may do. Start with `accounts`."""
