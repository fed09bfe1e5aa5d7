"""Runs a check from settings to report, for the command line, the Python API and the editors. It prints nothing.

Start with `momlint.run.checking.Run`. `options` merges the arguments with the `settings` file, and `inputs` finds the
files. `parallel` starts the `workers`, and `cache` keeps results between runs.
"""
