"""Collects the effective settings of a container from its variables, its flags and its files.

Most containers have only variables, so the other readers load when they are needed.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from momlint.model.facts.clients import Surroundings
from momlint.readers.formats.filesystem import ContainerFiles
from momlint.readers.formats.model import Service
from momlint.readers.products.applications.grammar import with_checked_values
from momlint.readers.products.applications.keys import read_key
from momlint.readers.products.applications.settings import (
    COMMAND,
    UNKNOWN,
    ClientSetting,
    ContainerSettings,
    Launch,
    by_key,
    settings_in,
)

#: The host in a connection string, such as ``host=hutch:5672;username=shop``.
_HOST_OPTION: Final = re.compile(r"(?i)(?:^|;) *(?:host(?:name)?|server|bootstrap\.?servers) *=")
_JVM_OPTIONS: Final = ("_OPTS", "_OPTIONS", "_OPTS_APPEND", "JVM_ARGS")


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
        from momlint.readers.products.applications.references import References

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
    from momlint.readers.products.applications.flags import read_flags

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
