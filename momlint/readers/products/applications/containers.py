"""Decides which brokers a container uses, and which of its topics, queues, groups and options belong to each.

`usages_of` is the entry point. A `dialling` is a `ClientConnection`: an address with its login and TLS setting.

`names_in` finds the topics, groups, queues and exchanges in the settings. `client_id_in` finds the client id, and
`options_in` the options that decide durability. An option counts only under a general key. ``MQTT_PUBLISH_QOS`` is one,
but ``MQTT_WILL_QOS`` is about other messages.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from momlint.base.hosts import is_loopback, server_name
from momlint.base.phrasing import phrase
from momlint.model.facts.clients import ClientProtocol, Direction, NameKind, NearbyBroker
from momlint.model.facts.settings import FAILOVER_OPTIONS, NEEDED_OPTIONS
from momlint.readers.products.applications.addresses import AddressSetting, endpoint_of
from momlint.readers.products.applications.companions import ClientConnection, Companions
from momlint.readers.products.applications.keys import SettingKey, connection_name, directions_in, key_table
from momlint.readers.products.applications.settings import Binding, ClientSetting, RefusedSetting
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names

#: A file with more addresses is a list of brokers, and not the settings of a client.
_MAX_ADDRESSES = 50
#: Spring Cloud Stream has further keys for each binder and binding, which may replace its general address.
_CLOUD = ("spring", "cloud")

#: A switch, a number such as a Unix group, or the address of a name in another system.
_NO_NAME: Final = re.compile(r"(?i)true|false|yes|no|on|off|none|null|-?[0-9]+|arn:.*|\w+://.*|projects/.*/topics/.*")
#: A whole name. One that ends with a separator is a prefix, and other signs show a pattern or a template.
_WHOLE_NAME: Final[dict[ClientProtocol, re.Pattern[str]]] = {
    "kafka": re.compile(r"[\w.-]+(?<![._-])"),
    "amqp": re.compile(r"[\w.:/@-]+(?<![._:/-])"),
    "mqtt": re.compile(r"\$?[\w.:/@+#-]+(?<![._/-])"),
    "nats": re.compile(r"\$?[\w.*>-]+(?<![._-])"),
}


#: The option that each ending of a key sets. An ending has at most `_MAX_WORDS` words.
_ENDINGS: Final = {
    "acks": "acks",
    "qos": "qos",
    "qoslevel": "qos",
    "cleansession": "session",
    "cleanstart": "session",
    "deliverymode": "persistence",
    "confirms": "confirms",
    "confirmtype": "confirms",
    "autoack": "acknowledgement",
    "noack": "acknowledgement",
    "acknowledgemode": "acknowledgement",
    "autooffsetreset": "reset",
    "clientid": "id",
    "clientidentifier": "id",
}
_MAX_WORDS: Final = 3
_IDEMPOTENCE: Final = ("enable", "idempotence")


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


class UsedName(NamedTuple):
    """A topic, group, queue or exchange that a client uses. `name` is None if it is unknown or a pattern."""

    kind: NameKind
    name: str | None
    at: Sourced
    direction: Direction = ""


class OptionValues(NamedTuple):
    """Some values of an option. If they lose messages, the clause `reason` says how."""

    option: str
    values: tuple[str, ...]
    reason: str = ""
    advice: str = ""
    needs_replicas: bool = False


class StatedOption(NamedTuple):
    """The setting that decides an option in one direction, and the effect of its value."""

    values: OptionValues
    direction: str
    at: Sourced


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


def _endpoints(
    settings: Sequence[ClientSetting], brokers: Sequence[NearbyBroker], hosts: Collection[str]
) -> list[AddressSetting]:
    """Return the addresses of each protocol that have the strongest evidence."""
    endpoints = [*filter(None, map(endpoint_of, settings))]
    for protocol in dict.fromkeys(protocol for broker in brokers for protocol in broker.protocols):
        marked = min((_rank(endpoint) for endpoint in endpoints if endpoint.protocol == protocol), default=None)
        if settings and (marked is None or any(marked)):
            from momlint.readers.products.applications.unmarked_addresses import unmarked_endpoints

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


def names_in(
    settings: Iterable[ClientSetting], protocol: ClientProtocol, protocols: Collection[ClientProtocol]
) -> list[UsedName]:
    """Return the names that a client of `protocols` uses with `protocol`."""
    kinds = key_table().names[protocol]
    name_settings = [
        setting
        for setting in settings
        if setting.text and not _NO_NAME.fullmatch(setting.text) and _belongs_to(setting.key, protocol, protocols)
    ]
    # The application may put a prefix or a suffix around every other name of the kind.
    partial = {kinds[setting.key.role] for setting in name_settings if setting.key.is_partial}
    names: dict[tuple[object, ...], UsedName] = {}
    for setting in name_settings:
        kind = kinds[setting.key.role]
        direction = "reads" if kind == "group" else setting.key.direction or _direction(setting.key)
        listed: Iterable[str | None] = [None] if kind in partial else split_names(setting.text, protocol)
        for name in listed:
            names.setdefault((kind, name or setting.value, direction), UsedName(kind, name, setting.value, direction))
    return [*names.values()]


def split_names(text: str, protocol: ClientProtocol) -> Iterator[str | None]:
    """Yield each name in a list with commas, or None for one that is unknown or a pattern."""
    if unknown_names(text):
        yield None
        return
    if text.startswith('["') and text.endswith('"]'):
        text = text[1:-1].replace('"', "")
    for item in filter(None, map(str.strip, text.split(","))):
        yield item if _WHOLE_NAME[protocol].fullmatch(item) else None


def _belongs_to(key: SettingKey, protocol: ClientProtocol, protocols: Collection[ClientProtocol]) -> bool:
    table = key_table()
    if key.role not in table.names[protocol] or not table.words["other_names"].isdisjoint(key.details):
        return False
    if key.protocol is not None:
        return key.protocol == protocol
    # E-mails and certificates have subjects too.
    return key.role != "subject" and all(key.role not in table.names[other] for other in protocols if other != protocol)


def _direction(key: SettingKey) -> Direction:
    """Return the direction that the last distinctive word shows, unless another word casts doubt on it."""
    table = key_table()
    words = [word for word in key.scope if word not in table.words["neutral"] and word not in table.markers]
    words = [word for word in words if not word.isdecimal()]
    directions = directions_in(key)
    if len(directions) != 1 or not table.words["indirect"].isdisjoint(words):
        return ""
    (direction,) = directions
    return direction if words[-1] in table.words[direction] else ""


_VALUES: Final = (
    OptionValues("acks", ("all", "-1")),
    OptionValues("acks", ("0", "none"), phrase("client-waits-for-nothing"), "set `acks` to `all`"),
    OptionValues("acks", ("1",), phrase("client-waits-for-leader"), "set `acks` to `all`", needs_replicas=True),
    OptionValues("qos", ("1", "2")),
    OptionValues("qos", ("0",), phrase("client-uses-qos-0"), "use QoS 1"),
    OptionValues("session", ("false", "no", "0")),
    OptionValues("session", ("true", "yes", "1"), phrase("client-cleans-session"), "use `false` and a fixed client id"),
    OptionValues("persistence", ("2", "persistent")),
    OptionValues("persistence", ("1", "non_persistent"), phrase("client-sends-transient"), "use the persistent mode"),
    OptionValues("confirms", ("true", "simple", "correlated")),
    OptionValues("confirms", ("false", "none"), phrase("client-waits-for-nothing"), "use publisher confirms"),
    OptionValues("reset", ("latest",), phrase("client-starts-at-latest"), "set `auto.offset.reset` to `earliest`"),
    # Spring's mode `auto` acknowledges after the listener has returned.
    OptionValues("acknowledgement", ("false", "auto", "manual")),
    OptionValues(
        "acknowledgement",
        ("true", "none"),
        phrase("client-acknowledges-nothing"),
        "let the client acknowledge each message after it has handled it",
    ),
)


def options_in(settings: Sequence[ClientSetting], protocol: ClientProtocol) -> Iterator[StatedOption]:
    """Yield the options whose values are known. A key that names the direction wins over one that does not."""
    stated = [setting for setting in settings if _option_of(setting.key) and setting.key.protocol in (None, protocol)]
    if not stated:
        return
    for direction in ("reads", "writes"):
        for name in NEEDED_OPTIONS.get((protocol, direction), ()) + FAILOVER_OPTIONS.get((protocol, direction), ()):
            candidates = [setting for setting in stated if _option_of(setting.key) == name]
            directed = [setting for setting in candidates if direction in directions_in(setting.key)]
            deciding = directed or [setting for setting in candidates if not directions_in(setting.key)]
            effects = {_row_of(setting) for setting in deciding}
            if len(effects) == 1 and (row := effects.pop()) is not None:
                yield StatedOption(row, direction, deciding[0].value)


def client_id_in(settings: Sequence[ClientSetting], protocol: ClientProtocol) -> Sourced | None:
    """Return the only client id of an MQTT client, if it is known. Other protocols let clients share an id."""
    if protocol != "mqtt":
        return None
    stated = [setting for setting in settings if setting.key.protocol == "mqtt" and _option_of(setting.key) == "id"]
    if len({setting.text for setting in stated}) != 1 or not stated[0].known:
        return None
    # The application completes a template, and an id that ends with a separator.
    text = stated[0].text
    return stated[0].value if text[-1].isalnum() and {*"{$%"}.isdisjoint(text) else None


def transaction_in(settings: Sequence[ClientSetting], protocol: ClientProtocol) -> ClientSetting | None:
    """Return the setting that makes a Kafka client write in transactions."""
    if protocol != "kafka":
        return None
    for setting in settings:
        key = setting.key
        is_id = key.role == "transaction" and (key.protocol == "kafka" or "transactional" in key.words)
        if (is_id and setting.known) or (key.role == "guarantee" and setting.text.lower().startswith("exactly_once")):
            return setting
    return None


def producer_conflict(settings: Sequence[ClientSetting], *, only_reads: bool) -> RefusedSetting | None:
    """Return the setting with which Kafka's clients refuse to create a transactional or an idempotent producer.

    `only_reads` means that the settings name only topics that the client reads. It then has a producer only if it
    has transactions.
    """
    usable = [setting for setting in settings if directions_in(setting.key) != {"reads"}]
    switches = [setting for setting in usable if setting.key.words[-2:] == _IDEMPOTENCE]
    transaction = transaction_in(usable, "kafka")
    demand = transaction or next((switch for switch in switches if switch.is_on and not only_reads), None)
    if demand is None:
        return None
    losing = [
        option.at for option in options_in(usable, "kafka") if option.direction == "writes" and option.values.reason
    ]
    conflicts = [(setting, "all") for setting in usable if _option_of(setting.key) and setting.value in losing]
    if transaction is not None and all(switch.is_on is False for switch in switches):
        conflicts += [(switch, "true") for switch in switches]
    for refused, needed in conflicts:
        if _producer_of(refused.key) == _producer_of(demand.key):
            is_stray = Binding.STRAY in (refused.binding, demand.binding)
            doubt = refused.doubt or demand.doubt or ("its code does not read both settings" if is_stray else "")
            why = phrase("producer-settings-conflict", name=refused.name, other=demand.name)
            return RefusedSetting(refused.value, why, f"set it to `{needed}`, or remove it", doubt, "kafka")
    return None


def _producer_of(key: SettingKey) -> tuple[str, ...]:
    """Return the words that distinguish the producer of a key from the client's other producers."""
    return tuple(word for word in connection_name(key) if word not in ("acks", *_IDEMPOTENCE))


def _row_of(setting: ClientSetting) -> OptionValues | None:
    option, value = _option_of(setting.key), setting.text.lower()
    return next((row for row in _VALUES if row.option == option and value in row.values), None)


@lru_cache(maxsize=4096)
def _option_of(key: SettingKey) -> str:
    """Return the option that a general key sets, or an empty string."""
    words = key_table().words
    for start in range(max(len(key.details) - _MAX_WORDS, 0), len(key.details)):
        if option := _ENDINGS.get("".join(key.details[start:])):
            general = words["general"] | words["neutral"] | words["reads"] | words["writes"]
            return option if not key.role and general.issuperset(key.details[:start]) else ""
    return ""
