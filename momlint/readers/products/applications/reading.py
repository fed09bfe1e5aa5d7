"""Turns the containers and the scalers of a project into applications.

It also marks the passwords and tokens of each client, so that excerpts hide those that no pattern recognises.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final

from momlint.base.hosts import server_name
from momlint.model.facts.backlogs import KEPT, Durability
from momlint.model.facts.clients import CLIENT_PROTOCOLS, Surroundings
from momlint.model.facts.settings import ClientOption
from momlint.model.network.addresses import Address
from momlint.model.network.applications import Application, ApplicationUse, ClientSession, SettingsFault
from momlint.model.network.hop_facts import Connection
from momlint.model.network.protocols import Family
from momlint.readers.formats.containers import WorkloadKind
from momlint.readers.formats.model import Project, Scaler, Service
from momlint.readers.products.applications.addresses import logins_in
from momlint.readers.products.applications.collecting import settings_of
from momlint.readers.products.applications.containers import BrokerUsage, StatedOption, usages_of, without_shared_names
from momlint.readers.products.applications.keys import key_table
from momlint.readers.products.applications.settings import (
    COMMAND,
    UNKNOWN,
    ClientSetting,
    ContainerSettings,
    RefusedSetting,
    settings_in,
)
from momlint.readers.products.builder import BrokerBuilder
from momlint.source.credentials import MIN_VALUE, mark, mark_written
from momlint.source.decoding import Text
from momlint.source.origin import Origin, Sourced
from momlint.source.placeholders import PLACEHOLDER

FAMILY: Final = Family("application", "mqtt", {}, accepts_mqtt=False, is_client=True)
_NAMES_SCALER: Final = re.compile(r"scaler$|scaled-?(?:object|job)$")
_SELECTS_SETTINGS: Final = re.compile(r"profile|config|vhost|virtualhost")


def read_applications(
    project: Project, variables: Mapping[str, str], surroundings: Surroundings | None = None
) -> list[Application]:
    """Return the clients among the services and scalers of a project. The caller must have removed the brokers.

    `variables` are those of ``--var``. Bad input is not reported, and only yields less information.
    """
    tools = _tool_settings(project)
    services = [*_candidates(project, tools)]
    surroundings = surroundings or Surroundings()
    networks = (names for service in (*project.services, *project.stopped) for names in service.networks.values())
    hosts = {server_name(name) for names in networks for name in names} - {"localhost"}
    collected = [tools.get(service.name) or settings_of(service, variables, surroundings) for service in services]
    service_usages = [
        usages_of(container_settings.settings, service.secrets, surroundings.brokers, hosts)
        for service, container_settings in zip(services, collected, strict=True)
    ]
    applications = []
    for service, container_settings, usages in zip(
        services, collected, without_shared_names(service_usages), strict=True
    ):
        if usages:
            mark_secrets(container_settings.settings, project.origins, [usage.dialling.at for usage in usages])
            mark_refused(container_settings.refused, project.origins)
            applications.append(_of_container(project, service, usages, container_settings))
    for scaler in project.scalers:
        from momlint.readers.products.applications.keda import usage_of

        if watched := [*filter(None, map(usage_of, scaler.triggers))]:
            for trigger in scaler.triggers:
                parameters = {name: value.sourced() for name, value in trigger.settings.items()}
                mark_secrets(settings_in(parameters, ""), project.origins)
            applications.append(_of_scaler(project, scaler, watched))
    return applications


def _tool_settings(project: Project) -> dict[str, ContainerSettings]:
    """Return the settings of the services that set a broker up as its clients, as ``kafka-topics`` does."""
    settings: dict[str, dict[tuple[str, str], ClientSetting]] = defaultdict(dict)
    callers = {service.name for service in project.services if not _has_init_containers(service)}
    for setup in project.setups:
        if setup.caller in callers and not setup.container and all(request.is_certain for request in setup.requests):
            values = {key: value.sourced() for key, value in setup.client_settings.items()}
            for setting in settings_in(values, COMMAND):
                settings[setup.caller].setdefault(
                    (setting.key.flat, setting.text), setting._replace(is_final=setting.is_literal)
                )
    return {caller: ContainerSettings([*distinct.values()]) for caller, distinct in settings.items()}


def _has_init_containers(service: Service) -> bool:
    """Return whether the init containers of a pod may make calls under the name of its application."""
    return bool(service.pod and service.init)


def _candidates(project: Project, tools: Collection[str]) -> Iterator[Service]:
    """Yield the services that may be clients. The first replica stands for the others."""
    callers = {setup.caller for setup in project.setups if setup.caller not in tools}
    other_images = key_table().other_images
    seen = set()
    for service in project.services:
        container = service.container
        is_other_image = container.image_name in other_images and not container.is_built
        is_setup = service.name in callers and not _has_init_containers(service)
        if not (service.unmanaged or is_setup or is_other_image or container.kind is WorkloadKind.NOTHING):
            namespace = service.pod.namespace.name if service.pod else ""
            if (workload := (namespace, service.replica_of or service.name)) not in seen:
                seen.add(workload)
                yield service


def _of_container(
    project: Project, service: Service, usages: Sequence[BrokerUsage], collected: ContainerSettings
) -> Application:
    at = service.container.service
    owner = _owner(project, service.name, at)
    owner.has_own_network = not service.shares_network
    namespace = service.pod.namespace.name if service.pod else ""
    sessions = tuple(
        _session(owner, usage, namespace)._replace(
            fault=_fault(owner, usage, collected.refused),
            default_virtual_host=_default_virtual_host(service, usage, collected),
        )
        for usage in usages
    )
    slips = tuple(_located(owner, refusal) for refusal in collected.refused if refusal.may_connect)
    place = owner.at(at)
    consulted = tuple(name for name in collected.files if name not in project.origins)
    return Application(
        service.replica_of or service.name,
        owner.build(FAMILY, ("#",), consulted),
        place,
        sessions,
        slips=slips,
        exceeded_limit=next(iter(collected.oversized), ""),
    )


def _default_virtual_host(service: Service, usage: BrokerUsage, collected: ContainerSettings) -> str | None:
    """Return the framework's virtual host, if variables give an image its address and its user, and no other one."""
    dialling = usage.dialling
    if dialling.protocol != "amqp" or not dialling.is_bound or dialling.user is None or collected.files:
        return None
    if not service.environment_known or "*" in service.container.environment:
        return None
    for setting in collected.settings:
        # A profile or a configuration server selects settings that are not in the repository.
        if setting.key.role == "virtual_host" or _SELECTS_SETTINGS.search(setting.key.flat):
            return None
    return "/"


def _fault(owner: BrokerBuilder, usage: BrokerUsage, refused: Sequence[RefusedSetting]) -> SettingsFault | None:
    for refusal in refused:
        if not refusal.may_connect and refusal.protocol in (None, usage.dialling.protocol):
            return _located(owner, refusal)
    return None if usage.conflict is None else _located(owner, usage.conflict)


def _located(owner: BrokerBuilder, refusal: RefusedSetting) -> SettingsFault:
    return SettingsFault(owner.at(refusal.at), refusal.why, refusal.advice, refusal.doubt)


def _transactional_id(owner: BrokerBuilder, setting: ClientSetting | None) -> ApplicationUse | None:
    if setting is None or not setting.key.flat.endswith("transactionalid") or not setting.text[-1:].isalnum():
        return None
    return ApplicationUse("transactional id", setting.text, owner.at(setting.value), "writes")


def _of_scaler(project: Project, scaler: Scaler, usages: Sequence[BrokerUsage]) -> Application:
    at = scaler.at.sourced()
    owner = _owner(project, f"scaler/{scaler.name}", at)
    owner.has_own_network = True
    sessions = tuple(_session(owner, usage, scaler.namespace) for usage in usages)
    place = owner.at(at)
    # A scaler usually has the name of its workload.
    name = scaler.name if _NAMES_SCALER.search(scaler.name) else f"{scaler.name}-scaler"
    return Application(name, owner.build(FAMILY, ("#",)), place, sessions, is_observer=True)


def _owner(project: Project, name: str, at: Sourced) -> BrokerBuilder:
    texts = [(at.file, at.text)]
    return BrokerBuilder(FAMILY.name, texts, f"{project.file}#{name}", has_config=False, project=project.file)


def _session(owner: BrokerBuilder, usage: BrokerUsage, namespace: str) -> ClientSession:
    dialling = usage.dialling
    at = owner.at(dialling.at)
    connections = [
        Connection(
            at,
            target.address._replace(at=at),
            CLIENT_PROTOCOLS[dialling.protocol].service if target.is_for_messages else "",
            target.uses_tls,
            follows_tls=dialling.protocol == "nats",
            logins=(dialling.login,),
            login_at=None if dialling.user_at is None else owner.at(dialling.user_at),
            port_at=None if target.port_at is None else owner.at(target.port_at),
            omits_tls=dialling.omits_tls,
            omits_sasl=dialling.protocol == "kafka" and dialling.mechanism is None,
            mechanism=None if dialling.mechanism is None else dialling.mechanism.value,
            mechanism_at=None if dialling.mechanism is None else owner.at(dialling.mechanism),
        )
        for target in dialling.targets
    ]
    if not connections and not usage.implies_broker:
        connections.append(Connection(at, Address(UNKNOWN, UNKNOWN, None, at, unknown=True), ""))
    owner.peers += [connection.address for connection in connections if connection.address]
    uses = tuple(ApplicationUse(name.kind, name.name, owner.at(name.at), name.direction) for name in usage.names)
    secrets = tuple(usage.secrets)
    return ClientSession(
        dialling.protocol,
        at,
        connections=tuple(connections),
        user=dialling.user,
        secrets=secrets,
        namespace=namespace,
        virtual_host=dialling.virtual_host,
        uses=tuple(use for use in uses if use.kind != "routing key"),
        routing_keys=tuple(use for use in uses if use.kind == "routing key" and use.direction != "reads"),
        transactional_id=_transactional_id(owner, usage.transaction),
        options=tuple(_option(owner, option) for option in usage.options),
        client_id="" if usage.client_id is None else usage.client_id.value.strip(),
        client_id_at=None if usage.client_id is None else owner.at(usage.client_id),
        transaction_at=None if usage.transaction is None else owner.at(usage.transaction.value),
        doubt=dialling.doubt,
        is_final=dialling.is_final,
        is_bound=dialling.is_bound,
        login_doubt=dialling.login_doubt,
        virtual_host_doubt=dialling.virtual_host_doubt,
    )


def _option(owner: BrokerBuilder, stated: StatedOption) -> ClientOption:
    row, durability = stated.values, KEPT
    if row.reason:
        at = owner.at(stated.at)
        durability = Durability("lost", row.reason, row.advice, (stated.at.file, at.span))
    return ClientOption(row.option, stated.direction, durability, row.needs_replicas)


def mark_secrets(
    settings: Sequence[ClientSetting], origins: Mapping[str, Origin], addresses: Sequence[Sourced] = ()
) -> None:
    """Mark each secret in its setting, and in any other setting that a reference may have taken it from."""
    secrets = set()
    for setting in settings:
        for secret in _secrets_in(setting):
            secrets.add(secret)
            _mark(secret, setting.value, origins)
    for setting in settings:
        if not setting.key.role and setting.text in secrets:
            _mark(setting.text, setting.value, origins)
    _mark_neighbours([setting for setting in settings if setting.document], addresses, origins)


def mark_refused(refused: Sequence[RefusedSetting], origins: Mapping[str, Origin]) -> None:
    """Mark all that precedes the host of a malformed address, and the whole value of a misspelt password key."""
    for refusal in refused:
        value = refusal.at.value
        if secret := value if refusal.is_secret else value.rpartition("@")[0]:
            _mark(secret, refusal.at, origins)


def _mark_neighbours(
    settings: Sequence[ClientSetting], addresses: Sequence[Sourced], origins: Mapping[str, Origin]
) -> None:
    """Mark the other values on a line that a finding may quote. In JSON on one line, any of them may be a secret."""
    needed = [*addresses, *(setting.value for setting in settings if setting.key.role not in ("", "password"))]
    lines = {(value.file, value.span.start.line) for value in needed}
    spans = {(value.file, value.span) for value in needed}
    for setting in settings:
        value = setting.value
        is_neighbour = (value.file, value.span.start.line) in lines and (value.file, value.span) not in spans
        if is_neighbour and setting.is_on is None and len(setting.text) >= MIN_VALUE:
            text, start, end = _written(value, origins)
            if not mark_written(setting.text, text, start, end):
                mark(text, start, end)


def _secrets_in(setting: ClientSetting) -> Iterator[str]:
    if setting.key.role == "password":
        texts = [setting.text]
    else:
        texts = [part for login in logins_in(setting.text) for part in (login, login.partition(":")[2])]
    return (text for text in texts if text and not PLACEHOLDER.fullmatch(text))


def _mark(secret: str, place: Sourced, origins: Mapping[str, Origin]) -> None:
    mark_written(secret, *_written(place, origins))


def _written(place: Sourced, origins: Mapping[str, Origin]) -> tuple[Text, int, int]:
    """Return the text that the user edits, and the offsets of a value in it."""
    file, text, span = place.file, place.text, place.span
    while origin := origins.get(file):
        file, span = origin.locate(span)
        text = origin.texts[file]
    start, end = (text.starts[min(line, len(text.starts)) - 1] + column - 1 for line, column in span)
    return text, start, end
