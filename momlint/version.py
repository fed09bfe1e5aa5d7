"""Defines the version, in a separate module to avoid import cycles."""

__version__ = "0.13.0"
