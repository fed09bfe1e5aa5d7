"""Computes the next hops of a routed topology in each colour, and follows messages along them.

Start with `build`, which turns a topology into an `Overlay`.
"""
