"""Decides which brokers a container uses, and which of its topics, queues and groups belong to each.

`usages_of` is the entry point. A `dialling` is a `ClientConnection`: an address with its login and TLS setting.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from momlint.base.hosts import is_loopback, server_name
from momlint.model.facts.clients import ClientProtocol, NearbyBroker
from momlint.readers.products.applications.companions import ClientConnection, Companions
from momlint.readers.products.applications.endpoints import AddressSetting, endpoint_of
from momlint.readers.products.applications.names import UsedName, names_in
from momlint.readers.products.applications.options import (
    StatedOption,
    client_id_in,
    options_in,
    producer_conflict,
    transaction_in,
)
from momlint.readers.products.applications.settings import Binding, ClientSetting, RefusedSetting
from momlint.source.origin import Sourced

#: A file with more addresses is a list of brokers, and not the settings of a client.
_MAX_ADDRESSES = 50
#: Spring Cloud Stream has further keys for each binder and binding, which may replace its general address.
_CLOUD = ("spring", "cloud")


class BrokerUsage(NamedTuple):
    """What a client does at one broker. `reading` converts its source locations to make a `ClientSession`."""

    dialling: ClientConnection
    names: Sequence[UsedName] = ()
    secrets: Sequence[str] = ()
    #: Whether an unknown address may stand for the deployment's only broker.
    implies_broker: bool = False
    options: Sequence[StatedOption] = ()
    client_id: Sourced | None = None
    transaction: ClientSetting | None = None
    #: A setting that the client library refuses because of another one.
    conflict: RefusedSetting | None = None


def usages_of(
    settings: Sequence[ClientSetting], secrets: Sequence[str], brokers: Sequence[NearbyBroker], hosts: Collection[str]
) -> list[BrokerUsage]:
    """Return what a container with these settings and Secrets does at each broker.

    `hosts` are the names of the other services of its project.
    """
    endpoints = _endpoints(settings, brokers, hosts)
    if len(endpoints) > _MAX_ADDRESSES:
        return []
    if not endpoints and not secrets:
        return []
    by_protocol: dict[ClientProtocol, list[ClientConnection]] = defaultdict(list)
    # A doubtful port or name must not make a certain fault of a certain address.
    certain = [setting for setting in settings if not setting.doubt]
    doubted = {endpoint.protocol for endpoint in endpoints if endpoint.setting.doubt}
    for endpoint in endpoints:
        companions = Companions(settings if endpoint.protocol in doubted else certain)
        by_protocol[endpoint.protocol].append(companions.dialling(endpoint))
    if secrets and "kafka" not in by_protocol:
        # The Secret of a KafkaAccess holds the address.
        marked = [setting for setting in settings if setting.key.protocol == "kafka"]
        if names := names_in(marked, "kafka", ()):
            by_protocol["kafka"].append(ClientConnection("kafka", names[0].at, ()))
    usages = []
    for protocol, protocol_diallings in by_protocol.items():
        usable = [setting for setting in settings if protocol in doubted or not setting.doubt]
        diallings, names = _distinct(protocol_diallings), names_in(usable, protocol, by_protocol)
        is_ambiguous = len({_account(dialling) for dialling in diallings}) > 1
        if is_ambiguous:
            names = [name._replace(name=None) for name in names]
        for dialling in diallings:
            # Only a Secret that identifies a Kafka user shows which cluster is behind an unknown address.
            implies_broker = protocol == "kafka" and bool(secrets) and dialling.user is None and len(diallings) == 1
            has_names = is_ambiguous or dialling is diallings[0]
            usage = BrokerUsage(dialling, names if has_names else (), secrets, implies_broker)
            if not is_ambiguous:
                options = [*options_in(usable, protocol)]
                usage = usage._replace(
                    options=options,
                    client_id=client_id_in(usable, protocol),
                    transaction=transaction_in(usable, protocol),
                )
                if protocol == "kafka":
                    only_reads = {name.direction for name in names if name.kind == "topic"} == {"reads"}
                    usage = usage._replace(conflict=producer_conflict(usable, only_reads=only_reads))
            usages.append(usage)
    return usages


def _endpoints(
    settings: Sequence[ClientSetting], brokers: Sequence[NearbyBroker], hosts: Collection[str]
) -> list[AddressSetting]:
    """Return the addresses of each protocol that have the strongest evidence."""
    endpoints = [*filter(None, map(endpoint_of, settings))]
    for protocol in dict.fromkeys(protocol for broker in brokers for protocol in broker.protocols):
        marked = min((_rank(endpoint) for endpoint in endpoints if endpoint.protocol == protocol), default=None)
        if settings and (marked is None or any(marked)):
            from momlint.readers.products.applications.unmarked import unmarked_endpoints

            unmarked = unmarked_endpoints(settings, protocol, brokers, hosts)
            endpoints += [endpoint for endpoint in unmarked if marked is None or _rank(endpoint) < marked]
    best = {endpoint.protocol: _rank(endpoint) for endpoint in sorted(endpoints, key=_rank, reverse=True)}
    chosen = [endpoint for endpoint in endpoints if _rank(endpoint) == best[endpoint.protocol]]
    for endpoint in endpoints:
        if _rank(endpoint) != best[endpoint.protocol] and endpoint.servers:
            chosen = _with_bound(chosen, endpoint)
    return chosen


def _with_bound(chosen: list[AddressSetting], outranked: AddressSetting) -> list[AddressSetting]:
    """Restore an address from the source, if the framework uses it in spite of what the deployment sets."""
    setting = outranked.setting
    rivals = [endpoint for endpoint in chosen if endpoint.protocol == outranked.protocol]
    others = [endpoint for endpoint in chosen if endpoint.protocol != outranked.protocol]
    if any(_hosts(rival) == _hosts(outranked) for rival in rivals):
        return chosen
    if setting.key.words[:2] == _CLOUD and any(rival.setting.key.words[:2] == _CLOUD for rival in rivals):
        return chosen
    are_stray = all(rival.setting.binding is Binding.STRAY for rival in rivals)
    if setting.binding is Binding.SPECIFIC or (are_stray and setting.binding in (Binding.BOUND, Binding.DECLARED)):
        doubt = setting.doubt or f"its code reads only `{rivals[0].setting.name}`"
        restored = outranked._replace(setting=setting._replace(doubt=doubt, is_final=True))
        return [*others, restored] if are_stray and all(map(is_loopback, _hosts(outranked))) else [*chosen, restored]
    return chosen


def _hosts(endpoint: AddressSetting) -> set[str]:
    return {server.address.host for server in endpoint.servers}


def _rank(endpoint: AddressSetting) -> tuple[bool, bool, bool]:
    """Prefer what the deployment sets, then what is not for a developer's machine, and then what is certain."""
    setting = endpoint.setting
    is_local = all(is_loopback(server.address.host) for server in endpoint.servers)
    return setting.is_built_in, setting.is_built_in and is_local and not setting.is_final, bool(setting.doubt)


def without_shared_names(clients: Sequence[Sequence[BrokerUsage]]) -> Iterator[list[BrokerUsage]]:
    """Mark names as unknown if clients with different users get them from one list, such as a shared ConfigMap.

    Each client may use only some of those names. If the list has only one name of a kind, every client is taken to use
    it.
    """
    users: dict[object, set[object]] = defaultdict(set)
    for usages in clients:
        for usage in usages:
            for name in usage.names:
                users[_location(name)].add(usage.dialling.user or frozenset(usage.secrets))

    def shared_names(usage: BrokerUsage) -> set[UsedName]:
        return {name for name in usage.names if len(users[_location(name)]) > 1}

    for usages in clients:
        yield [_without(usage, shared_names(usage)) for usage in usages]


def _without(usage: BrokerUsage, shared: set[UsedName]) -> BrokerUsage:
    counts = Counter(kind for kind, _ in {(name.kind, _location(name)) for name in shared})
    names = [name._replace(name=None) if name in shared and counts[name.kind] > 1 else name for name in usage.names]
    return usage._replace(names=names)


def _location(name: UsedName) -> object:
    return name.at.file, name.at.span


def _account(dialling: ClientConnection) -> object:
    """Return a value that is equal for the connections of one user to one broker."""
    hosts = frozenset(server_name(target.address.host) for target in dialling.targets)
    return hosts, dialling.user, dialling.virtual_host


def _distinct(diallings: Sequence[ClientConnection]) -> list[ClientConnection]:
    """Drop each connection that another one repeats, as a URL repeats the host from which it is built."""
    kept: list[ClientConnection] = []
    for dialling in diallings:
        if not any(_includes(other, dialling) for other in kept):
            kept = [*(other for other in kept if not _includes(dialling, other)), dialling]
    return kept


def _includes(whole: ClientConnection, part: ClientConnection) -> bool:
    """Return whether `whole` has the hosts of `part`, and every other value that `part` shows."""
    if [target.address.host for target in whole.targets] != [target.address.host for target in part.targets]:
        return False
    pairs: list[tuple[object, object]] = [(whole.user, part.user), (whole.virtual_host, part.virtual_host)]
    for whole_target, part_target in zip(whole.targets, part.targets, strict=True):
        pairs += [(whole_target.address.port, part_target.address.port), (whole_target.uses_tls, part_target.uses_tls)]
    return all(value is None or value == stated for stated, value in pairs)
