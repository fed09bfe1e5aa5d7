"""Measures MOM850 on public repositories. bench/accuracy/README.md has the results."""
