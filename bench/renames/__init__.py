"""Measures MOM850 on public repositories. docs/accuracy.md has the method and the results."""
