"""Evaluates shell scripts without running them. The result is a list of calls and the files that a script writes."""
