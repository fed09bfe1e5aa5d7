"""Parses, matches and solves EventBridge event patterns and SNS filter policies.

Start with `model`. `parsing` builds a pattern, `matching` tests one message, and `solving` searches for a message that
passes some patterns and fails others.
"""
