"""Recognises the framework of a container, and returns its effective settings with their doubt.

Where no source has a key, `with_defaults` supplies the framework's value. `failed_references` finds the references that
go wrong, and `slips_in` the slips in keys and values. The application's code may make up for each slip.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.spelling import is_near
from momlint.model.facts.clients import Surroundings
from momlint.readers.formats.filesystem import ContainerFiles
from momlint.readers.products.applications.addresses import bound_key, endpoint_of
from momlint.readers.products.applications.files.flattening import oversized
from momlint.readers.products.applications.files.reading import has_lost_address, hidden_addresses
from momlint.readers.products.applications.frameworks.locations import FileLocation, FrameworkFiles, Module, module_of
from momlint.readers.products.applications.frameworks.merging import OTHER_PROFILE, OTHER_SOURCE, MergedSettings
from momlint.readers.products.applications.frameworks.table import Framework, FrameworkClient, frameworks, spells
from momlint.readers.products.applications.keys import SettingKey, read_key
from momlint.readers.products.applications.screening import may_name_broker
from momlint.readers.products.applications.settings import (
    REWRITTEN,
    UNKNOWN,
    Binding,
    ClientSetting,
    ContainerSettings,
    Launch,
    RefusedSetting,
    by_key,
    settings_in,
)
from momlint.source.values import join

_LOOPBACK: Final = re.compile(r"\b(?:localhost|127\.0\.0\.1)\b")
#: A script that was not evaluated. It may add flags and variables.
_UNREAD_COMMAND: Final = re.compile(r"^entrypoint$|\.sh(?: |$)(?!.*\b(?:java|dotnet) )|\bexport ")

_NO_CLIENT = "it has no such client"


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


class _Recognised(NamedTuple):
    """The framework of a container. `build` is the text of its module's build file."""

    framework: Framework
    files: FrameworkFiles
    module: Module | None
    build: str
    is_proved: bool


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


def with_defaults(client: FrameworkClient, settings: Sequence[ClientSetting], launch: Launch) -> list[ClientSetting]:
    """Add the defaults of a client. Its code may build its own connection, so any setting of that role counts."""
    key = read_key(client.address_key)
    settings = [
        setting._replace(binding=Binding.STRAY) if _misspells(setting, key) else setting for setting in settings
    ]
    own = [setting for setting in settings if setting.key.words[:2] == key.words[:2] and setting.text]
    bound = (setting for setting in own if setting.binding is not Binding.STRAY and bound_key(setting.key.flat)[0])
    if address := next((setting for setting in bound if setting.key.role != "port"), None):
        return [*settings, *_login_defaults(client, settings, address)]
    if misspelt := next((setting for setting in settings if _misspells(setting, key)), None):
        default = _default(client.address_key, client.default_address, misspelt)
        default = default._replace(binding=Binding.BOUND, doubt=f"its code reads `{misspelt.name}`")
    elif own:
        default = _default(client.address_key, client.default_address, own[0])
        default = default._replace(doubt=f"its code replaces the default of `{client.address_key}`")
    else:
        default = _default(client.address_key, UNKNOWN, ClientSetting(key, launch.service.container.service))
        default = default._replace(doubt=_NO_CLIENT)
    return [*settings, default]


def without_dependency(client: FrameworkClient, settings: Sequence[ClientSetting]) -> list[ClientSetting]:
    """Doubt the variables for a client that neither the build file nor a settings file mentions."""
    prefix = read_key(client.address_key).words[:2]
    if any(setting.document and setting.key.words[:2] == prefix for setting in settings):
        return [*settings]
    return [setting._replace(doubt=_NO_CLIENT) if setting.key.words[:2] == prefix else setting for setting in settings]


def _misspells(setting: ClientSetting, key: SettingKey) -> bool:
    if setting.key.flat == key.flat:
        return setting.binding is Binding.STRAY
    words = setting.key.words
    if len(words) > 2 and words[0] == key.words[0] and is_near(words[1], key.words[1], 1):
        corrected = "".join((*key.words[:2], *words[2:]))
        return corrected == key.flat or (key.role == "host" and setting.key.role == "address")
    return bool(setting.text) and setting.key.role in ("", key.role, "host") and is_near(setting.key.flat, key.flat, 1)


def _login_defaults(
    client: FrameworkClient, settings: Sequence[ClientSetting], address: ClientSetting
) -> Iterator[ClientSetting]:
    if address.known is None or not {*"@/"}.isdisjoint(address.text):
        return  # A URL has its own login and virtual host.
    related = [setting for setting in settings if setting.key.protocol == address.key.protocol]
    for name, text in client.defaults.items():
        key = read_key(name)
        if all(setting.key.role != key.role or _misspells(setting, key) for setting in related):
            yield _default(name, text, address)


def _default(name: str, text: str, beside: ClientSetting) -> ClientSetting:
    (setting,) = settings_in({name: beside.value._replace(value=text)}, beside.document)
    return setting._replace(is_built_in=True, binding=Binding.DEFAULT)


def channel_topics(framework: Framework, settings: Sequence[ClientSetting]) -> Iterator[ClientSetting]:
    """Yield the topic of each channel that states none."""
    stated = by_key(settings)
    for setting in settings:
        if channel := re.fullmatch(framework.channel, f"{setting.name}={setting.text}"):
            key = read_key(f"{channel['prefix']}.topic")
            if key.flat not in stated and f"{key.flat}s" not in stated:
                value = setting.value._replace(value=channel["name"])
                yield setting._replace(key=key._replace(protocol="kafka"), value=value)


def failed_references(merged: MergedSettings, launch: Launch, surroundings: Surroundings) -> Iterator[RefusedSetting]:
    """Yield the references in bound keys that nothing fills, or that Kubernetes fills with a URL."""
    hosts = {setting.text for setting in merged.settings() if setting.key.role == "host"}
    # A Service that the client dials by its short name is in the client's namespace.
    services = [name for broker in surroundings.brokers for name in broker.services if name in hosts]
    linked = {f"{name.upper().replace('-', '_')}_PORT": name for name in services if launch.service.has_service_links}
    for setting, name, has_default in merged.unset_references():
        if setting.key.protocol is None or not (bound_key(setting.key.flat)[0] or setting.key.flat in merged.own_keys):
            continue
        if name in linked:
            why = phrase("client-port-from-service", name=name, service=linked[name])
            advice = f"set `{name}` in the container, or `enableServiceLinks: false` in the pod"
            doubt = "the pod starts before that Service exists"
            yield RefusedSetting(setting.value, why, advice, doubt, setting.key.protocol)
        elif not has_default and launch.service.built_from and not launch.service.has_service_links:
            why = phrase("client-reference-unset", name=name)
            doubt = "the build or the application's code sets it"
            yield RefusedSetting(setting.value, why, f"set `{name}`, or correct the name", doubt, setting.key.protocol)


def slips_in(
    settings: Sequence[ClientSetting], merged: MergedSettings, framework: Framework
) -> Iterator[RefusedSetting]:
    """Yield the slips of one application. A misspelt address shows in the address that stays in effect."""
    stated = by_key(settings)
    for setting, key in merged.unbound():
        if setting.key.protocol and setting.key.role in ("user", "password", "port", "virtual_host"):
            yield _unread(setting, key)
    for key, pattern in framework.checked_keys.items():
        flat = read_key(key).flat
        own = stated.get(flat)
        if own is None:
            similar = (setting for setting in settings if setting.text and is_near(setting.key.flat, flat, 1))
            yield from (_unread(setting, key) for setting in similar if setting.key.flat not in merged.referenced)
        elif not spells(own, key, framework):
            yield _unread(own, key)
        elif own.known and {*"$#@%<"}.isdisjoint(own.text[:1]) and not re.fullmatch(pattern, own.text):
            why = phrase("client-value-unusable", name=own.name)
            advice = "correct the value; only YAML and a shell remove quotes"
            yield RefusedSetting(own.value, why, advice, "its code replaces the value", may_connect=True)


def _unread(setting: ClientSetting, key: str) -> RefusedSetting:
    why = phrase("client-key-unread", name=setting.name, key=key)
    doubt, is_secret = "its code reads this name", read_key(key).role == "password"
    return RefusedSetting(setting.value, why, "correct the name", doubt, may_connect=True, is_secret=is_secret)
