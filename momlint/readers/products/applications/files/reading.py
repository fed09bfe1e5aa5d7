"""Chooses and reads the settings files of an application whose precedence of sources is unknown.

`settings_paths` chooses the files of a container. A mounted file is there to be read. A folder of source code has many
other files, so only usual names count in it.

If a file does not load, `refusal_of` describes it, and its client stays in the census. The frameworks share both steps.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections import defaultdict
from collections.abc import Collection, Iterator
from typing import Final, NamedTuple

from momlint.base.environments import environments_in
from momlint.base.phrasing import phrase
from momlint.base.read_cache import once_per_run
from momlint.model.facts.clients import Surroundings
from momlint.readers.formats.filesystem import ContainerFiles, Mount, container_path, listing
from momlint.readers.products.applications.addresses import endpoint_of
from momlint.readers.products.applications.files.flattening import (
    SECRET_TAG,
    Document,
    UnreadableSettings,
    documents_in,
    oversized,
    syntax_error,
    syntax_of,
)
from momlint.readers.products.applications.keys import key_table, words_of
from momlint.readers.products.applications.screening import may_describe_application, may_name_broker
from momlint.readers.products.applications.settings import (
    REWRITTEN,
    UNKNOWN,
    ClientSetting,
    ContainerSettings,
    Launch,
    RefusedSetting,
    by_key,
    settings_in,
)
from momlint.readers.products.registry import kind_of
from momlint.readers.products.text import optional_file
from momlint.source.credentials import mark
from momlint.source.files import File
from momlint.source.origin import Sourced
from momlint.source.values import folder_of, join

_SECRET: Final = re.compile(rf"{SECRET_TAG}(?:\.yaml)? (\S+)")
_SELECTOR: Final = re.compile(r"(?:^|_)(?:ENV|ENVIRONMENT|STAGE)$")
_SECRET_FILES: Final = ("secrets.yaml", "secret.yaml")

#: A mounted folder with more files is no folder of settings.
_MAX_FILES: Final = 20
_PATH: Final = re.compile(r"[\w./-]+")

#: A build or the application may fill in such a file before it is parsed.
_TEMPLATE: Final = re.compile(r"\{\{|\{%|<%|#\{|(?m:^\s*\$)|[:=] *(?:\$\w|%|<)")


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


class SettingsPath(NamedTuple):
    """A path in the container. Files with the same `document` are merged, and a variant overrides the others."""

    path: str
    document: str
    is_built_in: bool = False
    #: False if only its name suggests that the application reads it.
    is_chosen: bool = True
    is_variant: bool = False


def settings_paths(launch: Launch, files: ContainerFiles) -> list[SettingsPath]:
    """Return the files to read. If the command or a variable names one, the others beside it are not in use."""
    texts = (launch.command, *(value.value for value in launch.environment.values()))
    named = [word for text in texts if "." in text for word in _PATH.findall(text) if syntax_of(word)]
    names = {posixpath.basename(word) for word in named}
    offered = [entry for mount in files.mounts if mount.name for entry in _offered(mount, launch, names)]
    for path in (container_path(files.working_dir, word) for word in named):
        if found := files.find(path):
            offered.append(SettingsPath(path, path, is_built_in=not found[0].hides))
    chosen_in = {posixpath.dirname(entry.path) for entry in offered if posixpath.basename(entry.path) in names}
    paths: dict[str, SettingsPath] = {}
    for entry in offered:
        folder, name = posixpath.split(entry.path)
        if name in names:
            paths.setdefault(entry.path, entry._replace(is_chosen=True))
        elif folder not in chosen_in and key_table().words["unused_files"].isdisjoint(words_of(name)):
            paths.setdefault(entry.path, entry)
    return sorted(paths.values(), key=lambda entry: entry.is_variant)


@once_per_run
def folder_entries(folder: str) -> tuple[list[str], list[str]]:
    """Return the sorted names of the folders and the files in a folder."""
    folders, names = listing(folder)
    return sorted(folders), sorted(names)


def _offered(mount: Mount, launch: Launch, named: set[str]) -> Iterator[SettingsPath]:
    """Yield the files of one mount or ``COPY`` instruction."""
    if mount.content or not os.path.isdir(mount.name):
        name = posixpath.basename(mount.target)
        if not syntax_of(name):
            return
        if mount.hides:
            yield SettingsPath(mount.target, mount.target)
        elif name in named or _is_in_use(name, launch):
            yield _of_source(mount.target, launch)._replace(is_chosen=True)
        return
    folders, names = folder_entries(mount.name)
    is_project = join(mount.name, ".") == join(folder_of(mount.at.source.file), ".")
    is_source = not mount.hides or is_project or not key_table().words["source_files"].isdisjoint(names)
    is_small = sum(1 for name in names if syntax_of(name)) <= _MAX_FILES
    for name in filter(syntax_of, names):
        path = posixpath.join(mount.target, name)
        is_usual = name in named or _is_in_use(name, launch)
        if is_source and is_usual:
            yield _of_source(path, launch)
        elif not is_source and (is_usual or (is_small and not name.startswith(".") and not name.endswith(".json"))):
            yield SettingsPath(path, path)
    if is_source and not (is_project and mount.hides):
        for folder in filter(key_table().words["settings_folders"].__contains__, folders):
            for name in filter(syntax_of, folder_entries(join(mount.name, folder))[1]):
                if name in named or _is_in_use(name, launch):
                    yield _of_source(posixpath.join(mount.target, folder, name), launch)


def _of_source(path: str, launch: Launch) -> SettingsPath:
    folder, name = posixpath.split(path)
    return SettingsPath(path, folder, is_built_in=True, is_chosen=False, is_variant=bool(_variant_words(name, launch)))


def _is_in_use(name: str, launch: Launch) -> bool:
    """Return whether a name is like ``config.yaml``, or like ``config.docker.yaml`` with ``APP_ENV=docker``."""
    words = _variant_words(name, launch)
    selectors = (value for key, value in launch.environment.items() if key.endswith(("ENV", "ENVIRONMENT", "PROFILE")))
    return words <= {value.value.lower() for value in selectors}


def _variant_words(name: str, launch: Launch) -> set[str]:
    """Return the words of a file's name that name neither settings, a protocol nor the application."""
    table, service = key_table(), launch.service
    words = set(words_of(name if name.startswith(".") else posixpath.splitext(name)[0]))
    own = words_of(f"{service.name} {service.container.image_name}")
    return words.difference(table.words["settings_files"], table.markers, own)


def refusal_of(file: File, path: str, *, has_unique_keys: bool = False) -> RefusedSetting | None:
    """Return why a file does not load, or None if it does or may be a template."""
    error = syntax_error(file, syntax_of(path), has_unique_keys)
    if error is None or _TEMPLATE.search(error.at.source.text.text):
        return None
    text, line = error.at.source.text, error.at.span.start.line - 1
    # Nothing shows which values of a damaged line are secrets, so the excerpt keeps only its key.
    if line < len(text.lines) and (parts := re.match(r'[\s{}]*+(?:"?[\w.-]+"?:\s*+)?+(.+)', text.lines[line])):
        mark(text, text.starts[line] + parts.start(1), text.starts[line] + parts.end(1))
    why = phrase("client-file-invalid", name=posixpath.basename(path), why=error.why)
    return RefusedSetting(error.at.sourced(), why, "correct the syntax of the file")


def has_lost_address(file: File, values: Document, surroundings: Surroundings) -> bool:
    """Return whether the text of a file gives a broker's host to an address key, although no setting does."""
    hosts = "|".join(re.escape(host) for broker in surroundings.brokers for host in broker.hosts)
    if not hosts or any(map(endpoint_of, settings_in(values, file.name))):
        return False
    key = rf"bootstrap.?servers?|(?:{'|'.join(key_table().markers)})[\W_]{{0,20}}(?:host|brokers?)"
    code = re.sub(r"(?m)(?:^|\s)(?:[#;]|//).*", "", file.data.decode(errors="replace").lower())
    return re.search(rf"(?:{key})\W{{0,20}}(?:{hosts})(?![a-z.-])", code) is not None


def hidden_addresses(file: File, document: str, launch: Launch) -> list[ClientSetting]:
    """Return an unknown address for each protocol that a file names. Any address that was read takes precedence."""
    content, unknown = file.data.lower(), launch.service.container.service._replace(value=UNKNOWN)
    values = {f"{word}.host": unknown for word in key_table().markers if word.encode() in content}
    return [setting._replace(is_built_in=True) for setting in settings_in(values, document)]
