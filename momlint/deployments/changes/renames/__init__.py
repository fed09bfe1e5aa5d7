"""Finds a topic, queue or other name that a change replaces in one service, while another service keeps it.

Start with `rule`. `connections` does the same for the address of a broker. This is the only package that reads
application code. It finds faults, and proves nothing.
"""
