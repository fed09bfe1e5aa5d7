"""Provides errors, time limits, file access and text helpers. This module imports nothing."""
