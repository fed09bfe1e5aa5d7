"""Reads the flags of a command as settings: ``--key=value``, ``--key value``, ``-key value`` and ``-Dkey=value``."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import zip_longest
from typing import Final, NamedTuple

from momlint.readers.products.applications.keys import words_of
from momlint.readers.products.applications.table import key_table
from momlint.source.origin import Sourced
from momlint.source.values import Scalar

_FLAG: Final = re.compile(r"(?s)--?([A-Za-z][\w.:-]{0,300})(?:=(.*))?")
_SYSTEM_PROPERTY: Final = re.compile(r"(?s)-D([\w.%-]{1,300})=(.*)")
#: The argument of a flag such as ``--property`` or ``-X``.
_DOTTED_SETTING: Final = re.compile(r"(?s)([a-z]+(?:\.[\w-]+)+)=(.*)")
_READ_BY_JAVA: Final = ("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS")
_SHELL_FLAG: Final = re.compile(r"-[a-z]{0,3}c[a-z]{0,2}")
#: A script with one of these may change or skip its last command.
_CONTROL_FLOW: Final = re.compile(r"\b(?:if|case|export|source)\s|<<|\|\||(?:^|\s)(?:#|\. |[A-Z_]+=)")


class Flags(NamedTuple):
    """The arguments of the application, and the system properties of its JVM."""

    arguments: dict[str, Sourced]
    system_properties: dict[str, Sourced]


def read_flags(command: Sequence[Sourced], variables: Mapping[str, Sourced]) -> Flags:
    """Read a command, and variables such as ``JAVA_OPTS``. A repeated flag gives a list with commas."""
    flags = Flags({}, {})
    jvm_options, jvm_words = [*variables.values()], command
    if command and posixpath.basename(command[0].value) == "java":
        # No script passes on a variable such as `JAVA_OPTS`, and the words after the jar belong to the application.
        words = [word.value for word in command]
        expanded = re.findall(r"\$[{(]?(\w+)", " ".join(words))
        jvm_options = [value for name, value in variables.items() if name in (*_READ_BY_JAVA, *expanded)]
        if "-jar" in words:
            operands = (index for index in range(words.index("-jar"), len(words)) if words[index].endswith(".jar"))
            jvm_words = command[: next(operands, None)]
    with_properties = (word for word in (*jvm_options, *jvm_words) if "-D" in word.value)
    for word in with_properties:
        for part in _split(word):
            if match := _SYSTEM_PROPERTY.fullmatch(part.value):
                flags.system_properties[match[1]] = part._replace(value=match[2])
    for options in jvm_options:
        flags.arguments.update(_arguments(_split(options)))
    given: dict[str, list[Sourced]] = {}
    for name, value in _arguments(_main_command(command)):
        given.setdefault(name, []).append(value)
    for name, values in given.items():
        flags.arguments[name] = values[0]._replace(value=",".join(value.value for value in values))
    return flags


def _split(text: Sourced) -> list[Sourced]:
    return [word.sourced() for word in Scalar.of(text).words() if word.value.strip()]


def _main_command(command: Sequence[Sourced]) -> Sequence[Sourced]:
    """Return the command itself, or the last command of a straight ``sh -c`` script."""
    if len(command) < 3 or not command[0].value.endswith("sh") or not _SHELL_FLAG.fullmatch(command[-2].value):
        return command
    script = command[-1]
    if _CONTROL_FLOW.search(script.value):
        return []
    last = re.split(r"&&|[;|&]\s|(?<!\\)\n", script.value.rstrip("; \n"))[-1]
    count = len(_split(script._replace(value=last)))
    return _split(script)[-count:] if count else []


def _arguments(words: Sequence[Sourced]) -> Iterator[tuple[str, Sourced]]:
    """Yield the flags with their values. A flag without a value is true, and a URL needs no flag."""
    table = key_table()
    programs = [posixpath.basename(word.value) for word in words[:2]]
    if not table.words["other_programs"].isdisjoint(programs):
        return
    aliases = next((table.short_flags[program] for program in programs if program in table.short_flags), {})
    is_value = False
    for word, following in zip_longest(words, words[1:]):
        flag = None if _SYSTEM_PROPERTY.match(word.value) else _FLAG.fullmatch(word.value)
        if flag is None:
            if setting := _DOTTED_SETTING.fullmatch(word.value):
                yield setting[1], word._replace(value=setting[2])
            elif not is_value and word.value.partition("://")[0] in table.schemes and "://" in word.value:
                yield "url", word
            is_value = False
            continue
        is_value = flag[2] is None and following is not None and not following.value.startswith("-")
        if table.words["own_addresses"].isdisjoint(words_of(flag[1])):
            inline = word._replace(value="true" if flag[2] is None else flag[2])
            yield aliases.get(flag[1], flag[1]), following if is_value else inline
