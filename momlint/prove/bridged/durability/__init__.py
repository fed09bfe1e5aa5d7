"""Finds the ``durable`` messages that an outage, a restart or a failover loses.

Read `outages` first. With ``max_outage``, `loads` adds up the messages per second, and `queues` compares the backlogs
with their limits.
"""
