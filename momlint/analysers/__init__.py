"""Contains the analysers, their interface and registry, and the rule catalogue. This module imports nothing."""
