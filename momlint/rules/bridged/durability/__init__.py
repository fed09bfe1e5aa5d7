"""Reports the ``durable`` messages that an outage, a restart or a failover loses.

Read `stage` first. It runs the searches of `momlint.prove.bridged.durability`, and the other modules word their
results.
"""
