"""Renders the templates of a Compose project."""

from __future__ import annotations

from momlint.tools.folders.text import rendered_template


def rendered(name: str, /, **values: object) -> str:
    """Return the text of a template in ``templates/compose/``."""
    return rendered_template(f"compose/{name}", **values)


def literal(text: str) -> str:
    """Return text in which Compose finds no variable."""
    return text.replace("$", "$$")
