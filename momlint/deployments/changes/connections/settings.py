"""Converts the values of a settings file, and the words of a command, to settings."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.deployments.changes.connections.addresses import Setting, variable_key
from momlint.deployments.changes.connections.edits import EditableSpan
from momlint.deployments.changes.renames import scanning
from momlint.readers.products.applications.keys import read_key
from momlint.source.placeholders import expand, unknown_names

#: A value that the application looks up or decrypts, such as ``!secret mqtt`` or ``ENC(...)``.
_REFERENCE: Final = re.compile(r"!\w+ |\$\w|[#%]?\{|ENC\(|(?:file|vault|env|secret)\w*:|/run/secrets/")


def setting_of(literal: scanning.Literal, place: EditableSpan, *, is_variable: bool = False) -> Setting:
    """Convert a value of a settings file. A reference to a variable stands for its default."""
    key = literal.keys[-1] if is_variable else ".".join(literal.keys)
    value = literal.value.replace("\\:", ":").removeprefix(">").strip(" \"'")  # Logstash assigns with `=>`.
    if re.match(r"[^=;]*;\s*[\w ]+=", value) and read_key(literal.keys[-1]).role:
        # The scanner has taken the first entry of a connection string for a key.
        key, value = ".".join(literal.keys[:-1]), f"{literal.keys[-1]}={value}"
    names = unknown_names(value)
    return Setting(
        key=key,
        value=expand(value, {}) if names else value,
        place=place,
        group=literal.document,
        overridden_by=frozenset(map(variable_key, (key, *names))),
        has_expression=bool(names or _REFERENCE.match(value)),
    )


def settings_in_words(words: Sequence[Setting]) -> Iterator[Setting]:
    """Yield the values in a command or a script, each under the flag or the name before it."""
    flag = ""
    for word in words:
        for part in re.findall(r"""[^\s"'&|]+""", re.sub(r"(?m)(?:^|\s)#.*", "", word.value)):
            name, is_assigned, value = part.rstrip(";").partition("=")
            if is_assigned and "://" not in name:
                yield word._replace(key=name.removeprefix("-D").lstrip("-"), value=value)
            elif not part.startswith("-"):
                yield word._replace(key=flag, value=part.rstrip(";"))
            flag = part.lstrip("-") if part.startswith("--") and not is_assigned else ""
