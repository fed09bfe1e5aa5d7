"""Renders the templates of written files, and keeps the user's names text in each format."""

from __future__ import annotations

import json
import re
import shlex
from typing import Final

from momlint.base.phrasing import joined
from momlint.base.rendering import template

_PLAIN_YAML: Final = re.compile(r"[A-Za-z/.][A-Za-z0-9_/.:-]*[A-Za-z0-9_/](?:,z)?")
#: Plain text that some parser of YAML reads as another type.
_YAML_WORDS: Final = re.compile(r"true|false|yes|no|on|off|null|\.inf|\.nan|\.[0-9].*", re.IGNORECASE)


def rendered_template(name: str, /, **values: object) -> str:
    """Return the text of a template in ``templates/``.

    It can call `header`, `comment`, `shell` and `quoted`.
    """
    functions = {"header": header, "comment": comment, "shell": shlex.quote, "quoted": quoted}
    return template(name).render(**functions, **values)


def header(*owner_files: str) -> str:
    """Return the comment that starts a written file, and names the files for the owner's settings."""
    return f"# Written by `momlint render`. Put your own settings in {joined(owner_files, 'or')}."


def comment(text: str) -> str:
    """Return text that stays inside a comment of one line. A final backslash would continue it in some formats."""
    printable = "".join(character if character.isprintable() else " " for character in text)
    return printable.rstrip("\\ ")


def quoted(text: str) -> str:
    """Return text as a string of JSON."""
    return json.dumps(text, ensure_ascii=not text.isprintable())


def yaml_text(text: str) -> str:
    """Return text as a string of YAML, with quotes only if it needs them."""
    if _PLAIN_YAML.fullmatch(text) and not _YAML_WORDS.fullmatch(text):
        return text
    return quoted(text)
