"""Answers queries about an overlay exactly, with graph algorithms and numpy. Start with `engine`.

This package shares no search with the SMT and NuSMV engines, so that they can confirm its answers.
"""
