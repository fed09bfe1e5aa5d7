"""Recognises the framework of a container, and returns its effective settings with their doubt."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from momlint.model.facts.clients import Surroundings
from momlint.readers.formats.filesystem import ContainerFiles
from momlint.readers.products.applications.endpoints import endpoint_of
from momlint.readers.products.applications.files.flattening import oversized
from momlint.readers.products.applications.files.invalid import has_lost_address, hidden_addresses
from momlint.readers.products.applications.frameworks.defaults import (
    channel_topics,
    failed_references,
    with_defaults,
    without_dependency,
)
from momlint.readers.products.applications.frameworks.locations import FileLocation, FrameworkFiles
from momlint.readers.products.applications.frameworks.merging import OTHER_PROFILE, OTHER_SOURCE, MergedSettings
from momlint.readers.products.applications.frameworks.modules import Module, module_of
from momlint.readers.products.applications.frameworks.slips import slips_in
from momlint.readers.products.applications.frameworks.table import Framework, frameworks
from momlint.readers.products.applications.keys import read_key
from momlint.readers.products.applications.screening import may_name_broker
from momlint.readers.products.applications.settings import (
    REWRITTEN,
    UNKNOWN,
    Binding,
    ClientSetting,
    ContainerSettings,
    Launch,
)
from momlint.source.values import join

_LOOPBACK: Final = re.compile(r"\b(?:localhost|127\.0\.0\.1)\b")
#: A script that was not evaluated. It may add flags and variables.
_UNREAD_COMMAND: Final = re.compile(r"^entrypoint$|\.sh(?: |$)(?!.*\b(?:java|dotnet) )|\bexport ")


class _Recognised(NamedTuple):
    """The framework of a container. `build` is the text of its module's build file."""

    framework: Framework
    files: FrameworkFiles
    module: Module | None
    build: str
    is_proved: bool


def framework_settings(launch: Launch, surroundings: Surroundings) -> ContainerSettings:
    """Return the settings of a container as its framework merges them. There are none if no framework fits."""
    container_files = launch.service.files
    if not isinstance(container_files, ContainerFiles):
        return ContainerSettings()
    stated = {read_key(name).flat for name in (*launch.environment, *launch.flags, *launch.system_properties)}
    for framework in frameworks():
        module = module_of(launch, framework, surroundings.build_files)
        files = FrameworkFiles(framework, container_files, module)
        usual = files.all_files()
        source_keys = (framework.json_variable, framework.locations_key, framework.added_locations_key)
        names_source = any(read_key(key).flat in stated for key in source_keys if key)
        if not usual and not names_source:
            continue
        build = _build_text(launch, module, files)
        texts = (build, *launch.environment, *(file.data.decode("latin-1") for file in usual))
        if not any(re.search(framework.sign, text) for text in texts):
            continue
        may_import = names_source or any(b"import" in file.data for file in usual)
        has_client = any(re.search(client.dependency, build) for client in framework.clients)
        if not may_import and not has_client and not may_name_broker(launch.service.container, usual, surroundings):
            return ContainerSettings((), [*files.consulted])
        is_proved = any(re.search(framework.proof, text) for text in texts)
        return _in_effect(launch, surroundings, _Recognised(framework, files, module, build, is_proved))
    return ContainerSettings()


def _in_effect(launch: Launch, surroundings: Surroundings, recognised: _Recognised) -> ContainerSettings:
    """Return the merged settings with the framework's defaults, and what the framework refuses."""
    framework, files, module, build, is_proved = recognised
    ignored = [key for key, pattern in framework.ignored_profile_keys.items() if re.search(pattern, build)]
    framework = framework._replace(profile_keys=[key for key in framework.profile_keys if key not in ignored])
    merged = MergedSettings(launch, framework, files)
    doubts = [*merged.doubts, *_launch_doubts(launch, framework, files)]
    if module and launch.service.built_from is None and not merged.states_profile:
        doubts += _image_doubts(launch, framework, module, build, is_addressed=merged.overrides_own_key)
    doubt = next(iter(doubts), "")
    settings = [_graded(setting, doubt, launch) for setting in merged.settings()]
    for variable in ignored:
        if variable in launch.environment and not merged.states_profile:
            settings = [_doubted_in_file(setting, f"its code reads `{variable}`") for setting in settings]
    settings += [*channel_topics(framework, settings)]
    refused = []
    for file, refusal in merged.refused.items():
        settings += hidden_addresses(file, framework.stem, launch)
        refused.append(refusal._replace(doubt=doubt or ("" if is_proved else "the application accepts this syntax")))
    if launch.is_complete and not doubt and not refused:
        refused += failed_references(merged, launch, surroundings)
        refused += slips_in(settings, merged, framework)
        used = [client for client in framework.clients if re.search(client.dependency, build)]
        if used and launch.service.built_from:
            for client in framework.clients:
                settings = (
                    with_defaults(client, settings, launch) if client in used else without_dependency(client, settings)
                )
    if not any(map(endpoint_of, settings)):
        settings += [*_lost_addresses(settings, merged, launch, surroundings)]
    return ContainerSettings(settings, [*files.consulted], refused, oversized(merged.loaded))


def _lost_addresses(
    settings: Sequence[ClientSetting], merged: MergedSettings, launch: Launch, surroundings: Surroundings
) -> Iterator[ClientSetting]:
    """Keep a client in the census if the value or the line of its address is damaged."""
    for setting in settings:
        unknown = setting._replace(value=setting.value._replace(value=UNKNOWN), is_built_in=True, is_final=False)
        if setting.key.role in ("bootstrap", "host") and setting.binding is not Binding.STRAY and endpoint_of(unknown):
            yield unknown._replace(doubt="it has no such client")
    for file in merged.loaded:
        if has_lost_address(file, {}, surroundings):
            yield from hidden_addresses(file, file.name, launch)


def _doubted_in_file(setting: ClientSetting, doubt: str) -> ClientSetting:
    return setting._replace(doubt=setting.doubt or doubt) if setting.document else setting


def _build_text(launch: Launch, module: Module | None, files: FrameworkFiles) -> str:
    """Return a module's build file, and its Dockerfile if that was not evaluated."""
    if module is None:
        return ""
    paths = [module.build_file] if launch.service.built_from else [module.build_file, join(module.folder, "Dockerfile")]
    opened = (files.open(FileLocation(path, is_in_source=True)) for path in paths)
    return "\n".join(file.data.decode("latin-1") for file in opened if file)


def _launch_doubts(launch: Launch, framework: Framework, files: FrameworkFiles) -> Iterator[str]:
    if files.unreadable or files.has_hidden_file():
        yield OTHER_SOURCE
    if any(launch.may_rewrite(framework.stem + suffix) for suffix in framework.suffixes):
        yield REWRITTEN
    if any(framework.reads(path.rpartition("/")[2]) for path in launch.service.container.edited):
        yield "a script or a task changes the file"
    if framework.development_command and re.search(framework.development_command, launch.command):
        yield OTHER_PROFILE
    if _UNREAD_COMMAND.search(launch.command):
        yield "its start script replaces this value"


def _image_doubts(
    launch: Launch, framework: Framework, module: Module, build: str, *, is_addressed: bool
) -> Iterator[str]:
    """Yield the doubts about an image that has the name of a module. `is_addressed` means that it gets its keys too."""
    plain = re.sub(r"[._-]", "", build).lower()
    if any(read_key(key).flat in plain for key in framework.profile_keys):
        yield OTHER_PROFILE
    if not is_addressed and launch.service.container.repository not in build:
        yield f"its image is not built from `{module.absolute_folder.rpartition('/')[2]}`"


def _graded(setting: ClientSetting, doubt: str, launch: Launch) -> ClientSetting:
    """Give a file's setting the doubt. Loopback in the source is then only the default for a developer's machine."""
    if not setting.document:
        return setting
    if not launch.is_complete:
        setting = setting._replace(is_final=False)
        if setting.is_built_in:
            doubt = doubt or OTHER_SOURCE
    is_local = _LOOPBACK.search(setting.text) is not None
    if not doubt:
        return setting._replace(is_final=setting.is_final or (setting.is_built_in and not is_local))
    if is_local and setting.is_built_in:
        setting = setting._replace(value=setting.value._replace(value=_LOOPBACK.sub(UNKNOWN, setting.text)))
    return setting._replace(doubt=doubt, is_final=False)
