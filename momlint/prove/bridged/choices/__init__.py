"""Handles run-time choices.

Those are which link gets a copy (`certainty`), and which broker an address leads to (`addresses`).
"""
