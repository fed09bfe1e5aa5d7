"""Apply one random edit to a client's variables, settings files or start command. The brokers never change."""

from __future__ import annotations

import random
import re
from collections.abc import Mapping, Sequence
from functools import partial

from tests.brokers.edits.client_container import DockerRefusalError, start_of
from tests.brokers.edits.compose import FILE
from tests.brokers.edits.generation import working_files
from tests.brokers.edits.line_edits import Editor, Line
from tests.brokers.edits.records import Deployment

BROKERS = working_files("clients")["brokers"]
#: The lines that an edit may change, by the end of the file's name.
_EDITABLE = {FILE: r"    (?!build)", "Dockerfile": "ENV|ENTRYPOINT|CMD", ".yml": ".", ".properties": ".", ".json": "."}
#: Patterns within a line, and what a user may type instead.
_SLIPS = {
    r"_+": ("_", "__", ".", "-", ":", ""),
    r"(?<=\w)[.-](?=\w)": ("_", ".", "-", ""),
    r": ?|=": (":", ": ", "=", " = ", " ", ";"),
    r"(?<![\w-])(--|-D)": ("", "-", "--", "-D"),
    r"[\"{},$/@]": ("", r"\g<0>\g<0>"),
    r"^ {0,2}": ("", "\t", r" \g<0>", r"  \g<0>", r"\g<0># ", r"\g<0>// "),
    r'"([^"]*)"': (r"\1", r"'\1'", r'"\1 "', '""'),
    r"(=|: )([^\s\"{].*)": (r'\1"\2"', r"\1'\2'", r"\1"),
    r"$": (" # changed", " // changed", " ", ",", ";"),
    r":\d{4,5}": ("", ":9092", ":29092", ":5672", ":15672", r"\g<0>/"),
    r"\b(kafka|rabbitmq|localhost)(?=:\d|\"|$)": ("localhost", "broker", "kafka", "rabbitmq", r"tcp://\1"),
}


def working(product: str) -> list[Deployment]:
    """Return the deployments of a product before any edit."""
    return [
        Deployment(seed, base, "no edit", _with_brokers(files))
        for seed, (base, files) in enumerate(working_files(product).items())
    ]


def edited(product: str, seed: int, variables: Sequence[str]) -> Deployment:
    """Return the deployment of a seed. `variables` are those that a user may add, as ``NAME=value``.

    An edit is drawn again if it changes nothing, or if Docker itself would refuse it.
    """
    bases = list(working_files(product).items())
    base, files = bases[seed % len(bases)]
    # If Docker refused the unedited files, the loop would never end.
    start_of(files)
    chance = random.Random(f"{base} {seed}")
    lines = _editable_lines(files)
    editor = Editor(files, lines, partial(_additions, variables), chance)
    while True:
        name, text, description = editor.edit() if chance.random() < 0.5 else _slip(files, lines, chance)
        if text == files[name]:
            continue
        changed = _with_brokers({**files, name: text})
        try:
            start_of(changed)
        except DockerRefusalError:
            continue
        return Deployment(seed, base, description, changed)


def _with_brokers(files: Mapping[str, str]) -> dict[str, str]:
    return {**BROKERS, **files, FILE: files[FILE] + BROKERS[FILE].removeprefix("services:\n")}


def _editable_lines(files: Mapping[str, str]) -> list[Line]:
    return [
        Line(name, position)
        for name, text in files.items()
        for position, line in enumerate(text.splitlines())
        if any(name.endswith(ending) and re.match(pattern, line) for ending, pattern in _EDITABLE.items())
    ]


def _additions(variables: Sequence[str], file: str, lines: Sequence[str], _position: int) -> list[str]:
    if file != FILE:
        return []
    if lines[-1].lstrip().startswith("- "):
        return [f"      - {variable}" for variable in variables]
    return [f"      {variable.replace('=', ': ', 1)}" for variable in variables]


def _slip(files: Mapping[str, str], editable: Sequence[Line], chance: random.Random) -> tuple[str, str, str]:
    """Replace one match of a pattern in `_SLIPS`. Return the same as `Editor.edit`."""
    texts = {line: files[line.file].splitlines()[line.position] for line in editable}
    pattern = chance.choice([slip for slip in _SLIPS if any(re.search(slip, text) for text in texts.values())])
    line, match = chance.choice([(line, match) for line in editable for match in re.finditer(pattern, texts[line])])
    old = texts[line]
    new = old[: match.start()] + match.expand(chance.choice(_SLIPS[pattern])) + old[match.end() :]
    lines = files[line.file].splitlines()
    lines[line.position] = new
    return line.file, "\n".join(lines) + "\n", f"{line.file}:{line.position + 1}: change `{old}` to `{new}`"
