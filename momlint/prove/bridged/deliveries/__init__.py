"""Checks the requirements and subscriptions of one network, and finds why a message does not arrive.

Start with `requirements`. It returns the records of `violations`.
"""
