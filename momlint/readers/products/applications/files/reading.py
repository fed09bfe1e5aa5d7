"""Reads the settings files of an application whose precedence of sources is unknown."""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Collection
from typing import Final

from momlint.base.environments import environments_in
from momlint.model.facts.clients import Surroundings
from momlint.readers.formats.filesystem import ContainerFiles
from momlint.readers.products.applications.files.finding import SettingsPath, settings_paths
from momlint.readers.products.applications.files.flattening import (
    SECRET_TAG,
    Document,
    UnreadableSettings,
    documents_in,
    oversized,
    syntax_of,
)
from momlint.readers.products.applications.files.invalid import has_lost_address, hidden_addresses, refusal_of
from momlint.readers.products.applications.screening import may_describe_application, may_name_broker
from momlint.readers.products.applications.settings import (
    REWRITTEN,
    UNKNOWN,
    ClientSetting,
    ContainerSettings,
    Launch,
    by_key,
    settings_in,
)
from momlint.readers.products.applications.table import key_table
from momlint.readers.products.registry import kind_of
from momlint.readers.products.text import optional_file
from momlint.source.files import File
from momlint.source.origin import Sourced

_SECRET: Final = re.compile(rf"{SECRET_TAG}(?:\.yaml)? (\S+)")
_SELECTOR: Final = re.compile(r"(?:^|_)(?:ENV|ENVIRONMENT|STAGE)$")
_SECRET_FILES: Final = ("secrets.yaml", "secret.yaml")


def file_settings(launch: Launch, surroundings: Surroundings, taken: Collection[str]) -> ContainerSettings:
    """Return the settings in a container's files, apart from the `taken` ones that a framework reads."""
    files = launch.service.files
    assert isinstance(files, ContainerFiles)
    found = {entry: optional_file(files, "", entry.path) for entry in settings_paths(launch, files)}
    candidates = {entry: file for entry, file in found.items() if file is not None and file.name not in taken}
    consulted = [file.name for file in candidates.values()]
    if not may_name_broker(launch.service.container, candidates.values(), surroundings):
        return ContainerSettings((), consulted)
    has_secret_tags = any(SECRET_TAG.encode() in file.data for file in candidates.values())
    merged: dict[str, dict[str, ClientSetting]] = defaultdict(dict)
    refused = []
    for entry, file in candidates.items():
        if _is_of_broker(entry.path, file) or (has_secret_tags and entry.path.endswith(_SECRET_FILES)):
            continue
        values = _values(entry.path, file)
        if values is None:
            if entry.is_chosen and may_describe_application(file.data):
                merged[entry.path] |= by_key(hidden_addresses(file, entry.path, launch))
                if refusal := refusal_of(file, entry.path):
                    refused.append(refusal._replace(doubt="the application accepts this syntax"))
            continue
        if entry.is_chosen and values and has_lost_address(file, values, surroundings):
            merged[f"{entry.path}?"] |= by_key(hidden_addresses(file, entry.path, launch))
        if SECRET_TAG.encode() in file.data:
            secrets = _secrets_file(entry, files)
            consulted += [secrets.name] if secrets else []
            by_name = _values(_SECRET_FILES[0], secrets) if secrets else {}
            values = {key: _revealed(value, by_name or {}) for key, value in values.items()}
        values, doubt = _of_own_environment(values, launch), _doubt(entry, launch)
        is_only_source = launch.service.container.image_name in key_table().words["file_only_images"]
        for setting in settings_in(values, entry.document):
            is_final = is_only_source and "$" not in setting.text
            merged[entry.document][setting.key.flat] = setting._replace(
                is_built_in=entry.is_built_in, doubt=doubt, is_final=is_final
            )
    return ContainerSettings(
        [setting for settings in merged.values() for setting in settings.values()],
        consulted,
        refused,
        oversized(file for entry, file in candidates.items() if entry.is_chosen),
    )


def _of_own_environment(values: Document, launch: Launch) -> Document:
    """Drop the sections of other environments, if a variable such as ``RAILS_ENV`` selects one."""
    variables = launch.service.container.environment
    selected = environments_in(value.value.lower() for name, value in variables.items() if _SELECTOR.search(name))
    sections = {key: environments_in([key.partition(".")[0].lower()]) for key in values}
    if len(selected) != 1 or selected not in sections.values():
        return values
    return {key: value for key, value in values.items() if sections[key] <= selected}


def _doubt(entry: SettingsPath, launch: Launch) -> str:
    name = posixpath.basename(entry.path)
    if entry.path in launch.service.container.edited:
        return f"a script or a task changes `{name}`"
    if not entry.is_chosen:
        return f"the application does not use this value of `{name}`"
    if entry.is_built_in and not launch.is_complete:
        return "variables that the repository lacks replace this value"
    return REWRITTEN if entry.is_built_in and launch.may_rewrite(name) else ""


def _is_of_broker(path: str, file: File) -> bool:
    """Return whether a file configures a broker. The addresses in it are those of links."""
    return path.endswith((".conf", ".json")) and kind_of(path, file.data) is not None


def _values(path: str, file: File) -> Document | None:
    try:
        documents = documents_in(file, syntax_of(path))
    except UnreadableSettings:
        return None
    return {key: value for document in documents for key, value in document.items()}


def _secrets_file(entry: SettingsPath, files: ContainerFiles) -> File | None:
    paths = (posixpath.join(posixpath.dirname(entry.path), name) for name in _SECRET_FILES)
    return next(filter(None, (optional_file(files, "", path) for path in paths)), None)


def _revealed(value: Sourced, secrets: Document) -> Sourced:
    """Replace ``!secret name`` with its value. The location stays, so that no excerpt quotes the file of secrets."""
    reference = _SECRET.fullmatch(value.value)
    if reference is None:
        return value
    return value._replace(value=secrets[reference[1]].value if reference[1] in secrets else UNKNOWN)
