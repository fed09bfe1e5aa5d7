"""Collects the effective settings of a container from its variables, its flags and its files.

A flag has the form ``--key=value``, ``--key value``, ``-key value`` or ``-Dkey=value``. Most containers have no
settings file, so the readers of files load when they are needed.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import zip_longest
from typing import Final, NamedTuple

from momlint.model.facts.clients import Surroundings
from momlint.readers.formats.filesystem import ContainerFiles
from momlint.readers.formats.model import Service
from momlint.readers.products.applications.addresses import with_checked_values
from momlint.readers.products.applications.keys import key_table, read_key, words_of
from momlint.readers.products.applications.settings import (
    COMMAND,
    UNKNOWN,
    ClientSetting,
    ContainerSettings,
    Launch,
    by_key,
    settings_in,
)
from momlint.source.origin import Sourced
from momlint.source.values import Scalar

#: The host in a connection string, such as ``host=hutch:5672;username=shop``.
_HOST_OPTION: Final = re.compile(r"(?i)(?:^|;) *(?:host(?:name)?|server|bootstrap\.?servers) *=")
_JVM_OPTIONS: Final = ("_OPTS", "_OPTIONS", "_OPTS_APPEND", "JVM_ARGS")

_FLAG: Final = re.compile(r"(?s)--?([A-Za-z][\w.:-]{0,300})(?:=(.*))?")
_SYSTEM_PROPERTY: Final = re.compile(r"(?s)-D([\w.%-]{1,300})=(.*)")
#: The argument of a flag such as ``--property`` or ``-X``.
_DOTTED_SETTING: Final = re.compile(r"(?s)([a-z]+(?:\.[\w-]+)+)=(.*)")
_READ_BY_JAVA: Final = ("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS")
_SHELL_FLAG: Final = re.compile(r"-[a-z]{0,3}c[a-z]{0,2}")
#: A script with one of these may change or skip its last command.
_CONTROL_FLOW: Final = re.compile(r"\b(?:if|case|export|source)\s|<<|\|\||(?:^|\s)(?:#|\. |[A-Z_]+=)")


def settings_of(service: Service, variables: Mapping[str, str], surroundings: Surroundings) -> ContainerSettings:
    """Return the settings of a container. `variables` are those of ``--var``."""
    launch = _launch_of(service, variables)
    of_framework = of_files = ContainerSettings()
    has_files = isinstance(service.files, ContainerFiles) and any(mount.name for mount in service.files.mounts)
    if has_files or surroundings.build_files or any(name.endswith("_JSON") for name in launch.environment):
        from momlint.readers.products.applications.frameworks.reading import framework_settings

        of_framework = framework_settings(launch, surroundings)
    if has_files:
        from momlint.readers.products.applications.files.reading import file_settings

        of_files = file_settings(launch, surroundings, of_framework.files)
    stated = _stated(launch)
    settings = _overridden(of_files.settings, stated)
    if any("$" in setting.text for setting in settings):
        from momlint.readers.products.applications.settings import References

        references = References(launch, by_key([*of_files.settings, *of_framework.settings, *stated]))
        settings = [*map(references.filled, settings)]
    if applied := by_key(of_framework.settings):
        # These include all variables. A flag or another file with one of their keys has no further effect.
        settings = [setting for setting in settings if setting.document and setting.key.flat not in applied]
    settings = [part for setting in (*of_framework.settings, *settings) for part in _parts(setting)]
    if not launch.is_complete:
        settings = [_without_file_password(setting) for setting in settings]
    files, refused = (*of_framework.files, *of_files.files), (*of_framework.refused, *of_files.refused)
    checked = with_checked_values(ContainerSettings(_enabled(settings), files, refused))
    return checked._replace(oversized=(*of_framework.oversized, *of_files.oversized))


def _launch_of(service: Service, variables: Mapping[str, str]) -> Launch:
    container = service.container
    options = {name: value for name, value in container.environment.items() if name.endswith(_JVM_OPTIONS)}
    command = [*container.entrypoint, *container.command]
    if not options and not command:
        return Launch(service, {}, {}, variables)

    return Launch(service, *read_flags(command, options), variables)


def _stated(launch: Launch) -> list[ClientSetting]:
    """Return the variables and the flags. A flag replaces the variable of the same name."""
    flags = by_key(settings_in({**launch.system_properties, **launch.flags}, COMMAND))
    variables = [setting for setting in settings_in(launch.environment, "") if setting.key.flat not in flags]
    return [*variables, *(setting._replace(is_final=setting.is_literal) for setting in flags.values())]


def _overridden(in_files: Sequence[ClientSetting], stated: Sequence[ClientSetting]) -> list[ClientSetting]:
    """Return all settings. A variable or a flag, with or without a prefix, overrides the same key in a file."""
    settings = [*stated]
    if not in_files:
        return settings
    overriding = {
        "".join(setting.key.words[start:]): setting
        for setting in stated
        for start in range(max(len(setting.key.words) - 1, 1))
    }
    for setting in in_files:
        override = overriding.get(setting.key.flat)
        if override is None or ("${" in setting.text and override.document != COMMAND):
            settings.append(setting)
        else:
            settings.append(setting._replace(value=override.value, is_final=False))
    return settings


def _parts(setting: ClientSetting) -> Iterator[ClientSetting]:
    """Yield the options of a connection string as settings below its key, and any other setting as it is."""
    if "=" not in setting.text or not _HOST_OPTION.search(setting.text):
        yield setting
        return
    for option in setting.text.split(";"):
        name, _, value = option.partition("=")
        key = read_key(".".join((*setting.key.words, name)))
        yield setting._replace(key=key, value=setting.value._replace(value=value))


def _without_file_password(setting: ClientSetting) -> ClientSetting:
    """Make a password in a file unknown, because an unread Secret may replace it."""
    if setting.key.role != "password" or setting.document in ("", COMMAND):
        return setting
    return setting._replace(value=setting.value._replace(value=UNKNOWN))


def _enabled(settings: list[ClientSetting]) -> list[ClientSetting]:
    """Drop the settings of a section that is switched off, such as ``mqtt.host`` with ``mqtt.enabled: false``."""
    off = {setting.key.scope for setting in settings if setting.key.role == "switch" and setting.is_on is False}
    if not off:
        return settings
    return [
        setting
        for setting in settings
        if off.isdisjoint(setting.key.words[:end] for end in range(1, len(setting.key.words)))
    ]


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
