"""Finds the values with which Makefiles, CI jobs, playbooks and distant scripts start a script."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator

from momlint.base.access import Access
from momlint.readers.formats.callers import files_matching
from momlint.readers.formats.compose.build_commands import constants, substitute
from momlint.readers.formats.compose.starts import assigned_in, exported_by, words_of
from momlint.readers.formats.printed import without_printed
from momlint.readers.formats.scripts.shell.parameters import ARGUMENT
from momlint.source.values import folder_of, join

#: The text before a command: a key such as ``run:``, then variables and a shell.
_PREFIX = re.compile(
    r"""[\s@-]*+(?:"?[\w.-]+"?: +|ExecStart=|sh +)?["']?(?:\w+=\S* +)*(?:\S*\b(?:ba)?sh +(?:-\w+ +)*)?"""
)


def starts_of(file: str, text: str, access: Access) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield each file that starts a script, with the arguments and the variables that it passes."""
    name, used = re.escape(os.path.basename(file)), set(re.findall(r"\w+", text))
    for caller, code in files_matching(name, file, access).items():
        if join("", caller) == join("", file):
            continue
        variables = constants(code)
        folders = [join(folder_of(caller), up) for up in ("", "..", "../..")]
        for command in re.split(r"&&|[;|\n]", re.sub(r"\\\r?\n", " ", without_printed(caller, code))):
            line = substitute(command[:2000], variables) if re.search(name, command) else ""
            match = re.search(rf"""(?<![^\s"'@=])((?:[^\s"'@=]*/)?{name})(?![^\s"'])((?:(?! #| \d?[<>]).)*)""", line)
            if match is None or not _PREFIX.fullmatch(line[: match.start()]):
                continue
            path = re.sub(r"^\$\{\w+\}/", "", match[1])
            if all(join(folder, path) != join("", file) for folder in folders):
                continue
            values = exported_by(caller, code, variables) | assigned_in(line[: match.start()])
            passed = {
                key: f"${{{key}}}" if re.search(r"\$|\{\{", values[key]) else values[key] for key in used & {*values}
            }
            passed |= {f"{ARGUMENT}{number}": word for number, word in enumerate(words_of(match[2].rstrip(", ")), 1)}
            if passed:
                yield caller, passed
