"""Measures MOM850 on public repositories. README.md has the method and the results."""
