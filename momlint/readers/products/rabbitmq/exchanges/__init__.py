"""Follows messages through the exchanges and queues of one virtual host. Start with `routing`."""
