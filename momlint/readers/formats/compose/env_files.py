"""Reads ``.env`` files and the files under ``env_file``."""

from __future__ import annotations

import io
import re
from collections import ChainMap
from collections.abc import Mapping

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.compose.interpolation import interpolate
from momlint.readers.formats.compose.samples import known_part
from momlint.source.values import Invalid, PackagingFile, Scalar


def read_env(
    source: PackagingFile,
    variables: Mapping[str, str],
    problems: list[Problem],
    *,
    raw: bool = False,
    is_sample: bool = False,
) -> dict[str, Scalar]:
    """Read the assignments in a file, and report its invalid lines. References use `variables`, then earlier lines.

    With `raw`, quotes and dollar signs have no special meaning. The passwords and placeholders of a sample are unknown.
    Raise `Invalid` if the file is too large.
    """
    from momlint.source.env_files import MAX_CHARACTERS

    if len(source.text.text) > MAX_CHARACTERS:
        raise Invalid(Scalar("", source, 0, 1), phrase("env-file-too-large", limit=MAX_CHARACTERS))
    if raw:
        lines = re.finditer(r"(?m)^[ \t]*([^\s#=]+)=([^\r\n]*)", source.text.text)
        written_values = {line[1]: Scalar(line[2], source, *line.span()) for line in lines}
        return {name: known_part(name, at) if is_sample else at for name, at in written_values.items()}
    from dotenv.parser import parse_stream  # It imports `logging`, and many projects have no such file.

    assignments: dict[str, Scalar] = {}
    earlier: dict[str, str] = {}
    scope = ChainMap(dict(variables), earlier)
    end = 0
    for binding in parse_stream(io.StringIO(source.text.text, newline="")):
        written = binding.original.string
        end += len(written)
        start = end - len(written.lstrip())
        at = Scalar("", source, start, start + len(written.strip()))
        # Compose also accepts `NAME: value`.
        written, changed = re.subn(r"^(\s*(?:export +)?[\w.-]+ *):", r"\1=", written)
        key, value, _, error = next(parse_stream(io.StringIO(written))) if changed else binding
        if error:
            problems.append(at.problem(phrase("invalid-assignment"), "write it as `NAME=value`"))
        if key is None:
            continue
        quote = written.partition("=")[2].lstrip()[:1]
        if value is None:
            if key not in variables:
                continue
            value = variables[key]
        elif quote != "'":
            value = interpolate(at.with_value(value.replace("\\$", "$$") if quote == '"' else value), scope).value
        assignments[key] = known_part(key, at.with_value(value)) if is_sample else at.with_value(value)
        earlier[key] = assignments[key].value
    return assignments
