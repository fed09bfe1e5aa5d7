"""Supplies the values that a framework uses where no source has a key, and finds references that go wrong."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.base.spelling import is_near
from momlint.products.applications.frameworks.merging import MergedSettings
from momlint.products.applications.frameworks.table import Framework, FrameworkClient
from momlint.products.applications.grammar import bound_key
from momlint.products.applications.keys import read_key
from momlint.products.applications.settings import (
    UNKNOWN,
    Binding,
    ClientSetting,
    Launch,
    RefusedSetting,
    by_key,
    settings_in,
)
from momlint.source.clients import Surroundings


def client_defaults(client: FrameworkClient, settings: Sequence[ClientSetting], launch: Launch) -> list[ClientSetting]:
    """Return the defaults of a client. Its code may build its own connection, so any setting of that role counts."""
    key = read_key(client.address_key)
    related = [setting for setting in settings if setting.key.protocol == key.protocol and setting.text]
    own = [setting for setting in related if setting.key.words[:2] == key.words[:2]]
    if address := by_key(own).get(key.flat):
        roles = {setting.key.role for setting in settings if setting.key.protocol == key.protocol}
        defaults = {name: text for name, text in client.defaults.items() if read_key(name).role not in roles}
        return [_default(name, text, address) for name, text in defaults.items()]
    if any(bound_key(setting.key.flat)[0] and setting.key.role != "port" for setting in own):
        return []
    misspelt = next((setting for setting in settings if setting.text and is_near(setting.key.flat, key.flat, 2)), None)
    if misspelt and misspelt.key.role != "port":
        default = _default(client.address_key, client.default_address, misspelt)
        return [default._replace(binding=Binding.SPECIFIC, doubt=f"its code reads `{misspelt.name}`")]
    if own:
        default = _default(client.address_key, client.default_address, own[0])
        return [default._replace(doubt=f"its code replaces the default of `{client.address_key}`")]
    hidden = ClientSetting(key, launch.service.container.service)
    return [_default(client.address_key, UNKNOWN, hidden)._replace(doubt="it has no such client")]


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
        if bound_key(setting.key.flat)[0] is None:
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
