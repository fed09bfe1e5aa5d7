"""Finds the input files below the paths on the command line.

Start with `discover`.
"""
