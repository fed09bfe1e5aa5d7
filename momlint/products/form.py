"""The product-neutral description of a broker's configuration."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple, TypeAlias

from momlint.findings import Problem, Related
from momlint.network.addresses import Address
from momlint.network.locations import At
from momlint.products.product import Family
from momlint.source.decoding import Text
from momlint.source.origin import Origin, Sourced
from momlint.source.template_variables import depends_on, unknown_names

Kind: TypeAlias = str


class Pass(NamedTuple):
    """A link's topic filter. The link removes the prefix `strip` and adds the prefix `add`.

    If `denied`, the link blocks the matching topics.
    """

    filter: str
    strip: str
    add: str
    at: At
    denied: bool = False


@dataclass(slots=True)
class Broker:
    """A broker in a file, with its host names and ports. `key` names a virtual host or account, or is empty."""

    key: str
    at: At
    hosts: set[str] = field(default_factory=set)
    ports: set[int] = field(default_factory=set)
    #: Whether a router forwards the messages of other routers.
    transit: bool = True


@dataclass(slots=True)
class Link:
    """One direction of a connection. `id` is unique within the file.

    The local end is the key `broker`, or `near` (id, key) if it belongs to another file. The remote end is `other` (id,
    key), or the key `far_key` at the first of `addresses`. Further addresses and `others` are standby brokers. Messages
    leave the local end if `outward`.

    `connection` is the split-horizon group, unique within the file or, with `global_connection`, the topology.
    `echoes` lets the receiver echo messages over the connection. `unguarded` exempts the link from loop prevention.
    `forgets` also resets hop counts and visited lists, at a change of protocol. `counter` names the hop counter that
    `max_hops` applies to.

    `demand_hops` limits the distance to a subscription, and `per_subscription` sends one copy for each. `syntax`
    overrides the family's topic syntax. `unfiltered` means that the file sets no filter.

    The remaining fields are for repairs; see `momlint.source.link_traits`. `qos` maps the location of a filter to its
    QoS level. `extent` locates the whole bridge if `at` locates only one direction.
    """

    id: str
    broker: str
    outward: bool
    at: At
    passes: list[Pass]
    addresses: list[Address] = field(default_factory=list)
    other: tuple[str, str] | None = None
    others: list[tuple[str, str]] = field(default_factory=list)
    far_key: str = ""
    global_connection: bool = False
    connection: str | None = None
    echoes: bool = False
    max_hops: int | None = None
    near: tuple[str, str] | None = None
    unguarded: bool = False
    forgets: bool = False
    syntax: str | None = None
    demand_hops: int | None = None
    per_subscription: bool = False
    counter: str | None = None
    unfiltered: bool = False
    guarantees: frozenset[str] = frozenset()
    qos: dict[At, int] = field(default_factory=dict)
    extent: At | None = None
    unmodelled: str = ""
    settings: str = ""
    #: The cost of a link between routers. Such a link carries all messages in both directions.
    cost: int = 1
    #: The clause that names the assumed version, if the link's loop prevention depends on it.
    assumption: str = ""
    #: Identifies an external remote end, if different addresses can mean the same one.
    external_id: tuple[object, ...] = ()


class Subscription(NamedTuple):
    """A subscription that a configuration file declares. `broker` is the key of its broker."""

    broker: str
    filter: str
    at: At


class Client(NamedTuple):
    """The client id of a connection to `address`. `effect` describes a clash, and `advice` is the advice for it."""

    name: str
    explicit: bool
    address: Address
    at: At
    effect: str = "and knock each other out"
    advice: str = "give each connection a `remote_clientid` of its own"
    #: Whether the id is a user name. Findings omit it, because it may be a token.
    is_user_name: bool = False


@dataclass(slots=True)
class NativeFile:
    """One broker's configuration. `texts` holds the name and text of its main file and its includes.

    `called` is the name that the file gives the broker. `server` holds product-specific data.
    """

    kind: Kind
    texts: list[tuple[str, Text]]
    called: str | None = None
    server: object = None
    brokers: list[Broker] = field(default_factory=list)
    links: list[Link] = field(default_factory=list)
    clients: list[Client] = field(default_factory=list)
    subscriptions: list[Subscription] = field(default_factory=list)
    problems: list[Problem] = field(default_factory=list)
    #: Identifies the broker (`Context.id`). Several brokers may run the same file.
    id: str = ""
    #: The addresses that the family's `connect` function will resolve, besides those of `links`.
    peers: list[Address] = field(default_factory=list)
    #: Whether `Broker.ports` lists every listener. If not, any port is accepted.
    ports_known: bool = True
    #: The ports that accept only connections from the broker's own machine, with the location of the bind address.
    loopback_ports: dict[int | None, At] = field(default_factory=dict)
    #: Whether the file can only be part of another broker's configuration.
    fragment: bool = False
    #: Whether the brokers run elsewhere, and are the same as those of other files that have a host in common.
    shares_brokers: bool = False
    #: The MOM816 problems that `Context.widen` covers.
    unknown_filters: list[Problem] = field(default_factory=list)
    #: The MOM816 problems of the MQTT topics that are checked with sample values.
    unknown_topics: list[Problem] = field(default_factory=list)
    #: The MOM816 problems that leave only the number of copies open. They do not prevent repairs.
    unknown_counts: list[Problem] = field(default_factory=list)
    #: Whether `file` is a configuration file, and not the packaging file of a broker without one.
    has_config: bool = True
    #: Whether the broker is known to have its own network stack. Other services may join that stack.
    has_own_network: bool = False
    #: Other files that reading depended on, such as ACLs, property files and ``.env``.
    consulted: list[str] = field(default_factory=list)
    #: The real locations of the `texts` that the reader generated.
    origins: dict[str, Origin] = field(default_factory=dict)
    #: The hosts that come from a README, and may be mere examples.
    example_hosts: frozenset[str] = frozenset()
    #: The family of the product. `momlint.products.reading` sets it.
    family: Family = field(init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        self.id = self.id or (self.file if self.texts else "")

    def addresses(self) -> Iterator[Address]:
        """Yield every address that the broker connects to, possibly more than once."""
        yield from (address for link in self.links for address in link.addresses)
        yield from (client.address for client in self.clients)
        yield from self.peers

    def at(self, sourced: Sourced) -> At:
        """Return the location of a string from a packaging file, and add that file to `texts`."""
        names = [name for name, _ in self.texts]
        if sourced.file not in names:
            names.append(sourced.file)
            self.texts.append((sourced.file, sourced.text))
        start, end = sourced.span
        return At(start.line - 1, start.column - 1, end.line - 1, end.column - 1, names.index(sourced.file))

    def incomplete(self, at: At, message: str, help_: str, *, is_filter: bool = False) -> None:
        """Report input that could affect routing and was not evaluated (MOM816).

        Pass `is_filter` if reading with `Context.widen` covers every value that the input could have.
        """
        self.report("MOM816", at, message, help_)
        if is_filter:
            self.unknown_filters.append(self.problems[-1])

    def is_unknown(self, text: str, at: At, what: str, *, is_filter: bool = False) -> bool:
        """Report MOM816 and return True if `text` contains a placeholder. `what` is a noun: "bridge address"."""
        names = unknown_names(text)
        if names:
            message = f"the {what} depends on `{names[0]}`, which has no value"
            if f"${{{names[0]}}}" in text:  # Interpreters write their unknown values in this form.
                message = depends_on(f"the {what}", names[0])
            is_variable = names[0].replace(".", "_").replace("-", "_").isidentifier()
            help_ = (
                f"set it with `--var {names[0]}=VALUE`"
                if is_variable
                else "use a literal value or a variable, or check the rendered file instead"
            )
            self.incomplete(at, message, help_, is_filter=is_filter)
        return bool(names)

    @property
    def file(self) -> str:
        """Return the name of the main file."""
        return self.texts[0][0]

    def report(
        self,
        code: str,
        at: At,
        message: str,
        help_: str = "",
        *,
        label: str = "",
        related: tuple[Related, ...] = (),
        about: dict[str, str] | None = None,
    ) -> None:
        """Record a problem at a location in this configuration."""
        file = self.texts[at.text][0]
        self.problems.append(Problem(code, at.span, message, help_, related, file, label, dict(about or {})))

    def related(self, at: At, message: str) -> Related:
        """Create a related location for a problem."""
        return Related(self.texts[at.text][0], at.span, message)
