"""Supplies the values that a framework uses where no source has a key, and finds references that go wrong."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.base.spelling import is_near
from momlint.model.facts.clients import Surroundings
from momlint.readers.products.applications.frameworks.merging import MergedSettings
from momlint.readers.products.applications.frameworks.table import Framework, FrameworkClient
from momlint.readers.products.applications.grammar import bound_key
from momlint.readers.products.applications.keys import SettingKey, read_key
from momlint.readers.products.applications.settings import (
    UNKNOWN,
    Binding,
    ClientSetting,
    Launch,
    RefusedSetting,
    by_key,
    settings_in,
)

_NO_CLIENT = "it has no such client"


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
