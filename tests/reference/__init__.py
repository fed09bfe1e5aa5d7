"""Defines what a topology file means, and compares momlint with that definition. See CONTRIBUTING.md."""
