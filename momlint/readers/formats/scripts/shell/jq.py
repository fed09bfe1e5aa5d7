"""The uses of ``jq`` that set-up scripts need: building a body from arguments, selecting a field, and ``@uri``."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from urllib.parse import quote

from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.state import Shell
from momlint.readers.formats.scripts.shell.strings import Str

#: A string, a variable or a bare key. In ``{queue: $name, "durable": true}``, it matches the first three words.
_TOKEN = re.compile(r'"(?:[^"\\]|\\.)*+"?|\$\w+|\b[A-Za-z_]\w*+(?= *:)')
_SEPARATOR = re.compile(r"\s*[{,:]\s*")


def jq(shell: Shell, words: Sequence[Str]) -> Str | None:
    """Return the output, or None if it is unknown. JSON keeps its source layout, so that findings have locations."""
    arguments, others, waiting = {}, [], [*reversed(words)]
    while waiting:
        word = waiting.pop()
        if word.value in ("--arg", "--argjson") and len(waiting) > 1:
            name, value = waiting.pop().value, waiting.pop().value
            arguments[name] = json.dumps(value, ensure_ascii=False) if word.value == "--arg" else value
        else:
            others.append(word)
    options = CommandOptions(others)
    if not 1 <= len(options.operands) <= 2 or not options.only("n c r s R") or any(word.doubt for word in words):
        return None
    try:
        output = _evaluate(shell, options, arguments)
        if output is None:
            return None
        result = json.loads(output.value)
    except (ValueError, KeyError, RecursionError):
        return None  # The program or its input is more than plain JSON.
    if options.get("r") and isinstance(result, str):
        return output.with_value(f"{result}\n")
    return (output.sub(r"\n", lambda _: " ") if options.get("c") else output).plus("\n")


def _evaluate(shell: Shell, options: CommandOptions, arguments: Mapping[str, str]) -> Str | None:
    """Return the JSON text that a jq program produces, or None if the program is unsupported or its input is unknown.

    The supported forms are a JSON template with ``-n``, ``@uri`` with ``-sR``, and a path such as ``.a.b``. `arguments`
    holds the JSON text of each ``--arg`` and ``--argjson``.
    """
    program, *files = options.operands
    shell.spend(len(program.value) // 10)
    if options.get("n"):
        return program.sub(_TOKEN, lambda match: _literal(match[0], arguments))
    content = shell.read(files[0].value if files else "-")
    if program.value == "@uri" and options.get("s") and options.get("R") and content.known:
        return content.with_value(f'"{quote(content.value, safe="")}"')
    if content.doubt or options.get("s R") or not re.fullmatch(r"\.|(?:\.\w+){1,9}", program.value):
        return None
    shell.spend(len(content.value) // 50)
    for name in filter(None, program.value.split(".")):
        content = _fields(content)[name]
    return content.chomp()


def _literal(token: str, arguments: Mapping[str, str]) -> str:
    """Convert a variable, a bare key or an interpolated string to JSON."""
    if token.startswith("$"):
        return arguments[token[1:]]
    if not token.startswith('"'):
        return f'"{token}"'
    # The count bounds the expansion. A remaining interpolation is not valid JSON.
    return re.sub(r"\\\(\$(\w+)\)", lambda match: re.sub('^"|"$', "", arguments[match[1]]), token, count=20)


def _fields(content: Str) -> dict[str, Str]:
    """Return the source text of each field of a JSON object."""
    text, decoder, end = content.value, json.JSONDecoder(), 0
    json.loads(text)
    parts = []
    while separator := _SEPARATOR.match(text, end):
        end = decoder.raw_decode(text, separator.end())[1]
        parts.append(content.cut(separator.end(), end))
    return {json.loads(key.value): value for key, value in zip(parts[::2], parts[1::2], strict=True)}
