"""Collects the records of one broker while its product reads or links it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from momlint.base.phrasing import phrase
from momlint.findings import Fix, Problem, ProvedStatement, Related, Severity
from momlint.model.facts.choices import SeparateReplicas
from momlint.model.facts.stores import PlacedPods
from momlint.model.network.addresses import Address
from momlint.model.network.broker import UNKNOWN_START, Broker, BrokerView, Settings
from momlint.model.network.hop_facts import Connection, Feature, Prerequisite
from momlint.model.network.locations import At
from momlint.model.network.model import Client, ClientId, Listener, Node, Route
from momlint.model.network.protocols import Family
from momlint.model.network.rights import Login
from momlint.model.network.users import UserList
from momlint.readers.checks.certainty import graded
from momlint.source.decoding import Text
from momlint.source.gaps import Effect, gap
from momlint.source.origin import Origin, Sourced
from momlint.source.placeholders import depends_on, unknown_names


@dataclass(slots=True, eq=False)
class BrokerBuilder(BrokerView):
    """A `Broker` under construction, with the same fields. Only a product's own functions see it."""

    kind: str
    texts: list[tuple[str, Text]]
    id: str = ""
    called: str | None = None
    settings: Settings = field(default_factory=Settings)
    nodes: list[Node] = field(default_factory=list)
    listeners: list[Listener] = field(default_factory=list)
    routes: list[Route] = field(default_factory=list)
    clients: list[Client] = field(default_factory=list)
    client_ids: list[ClientId] = field(default_factory=list)
    logins: list[Login] = field(default_factory=list)
    problems: list[Problem] = field(default_factory=list)
    peers: list[Address] = field(default_factory=list)
    ports_known: bool = True
    fragment: bool = False
    shares_nodes: bool = False
    origins: dict[str, Origin] = field(default_factory=dict)
    has_own_network: bool = False
    published_ports: frozenset[int] = frozenset()
    has_config: bool = True
    project: str = ""
    doubt: str = UNKNOWN_START
    replicas: int | None = 1
    seeds: frozenset[str] = frozenset()
    checked: dict[ProvedStatement, int] = field(default_factory=dict)
    assumed_objects: list[str] = field(default_factory=list)
    prerequisites: list[Prerequisite] = field(default_factory=list)
    connections: list[Connection] = field(default_factory=list)
    users: UserList | None = None
    features: dict[str, Feature] = field(default_factory=dict)
    self_routes: list[Route] = field(default_factory=list)
    placed: PlacedPods | None = None
    separate_replicas: SeparateReplicas | None = None
    started_by: tuple[str, str] | None = None
    assumed: set[str] = field(default_factory=set)

    def __post_init__(self) -> None:
        self.id = self.id or (self.file if self.texts else "")

    @classmethod
    def of(cls, broker: Broker) -> BrokerBuilder:
        """Start from a copy of a broker's records. The copy shares the product's `settings`."""
        return cls(
            broker.kind,
            [*broker.texts],
            broker.id,
            broker.called,
            broker.settings,
            [*broker.nodes],
            [*broker.listeners],
            [*broker.routes],
            [*broker.clients],
            [*broker.client_ids],
            [*broker.logins],
            [*broker.problems],
            [*broker.peers],
            broker.ports_known,
            broker.fragment,
            broker.shares_nodes,
            {**broker.origins},
            broker.has_own_network,
            broker.published_ports,
            broker.has_config,
            broker.project,
            broker.doubt,
            broker.replicas,
            broker.seeds,
            {**broker.checked},
            [*broker.assumed_objects],
            [*broker.prerequisites],
            [*broker.connections],
            broker.users,
            {**broker.features},
            [*broker.self_routes],
            broker.placed,
            broker.separate_replicas,
            broker.started_by,
            {*broker.assumed},
        )

    def build(self, family: Family, comments: tuple[str, ...], consulted: tuple[str, ...] = ()) -> Broker:
        """Return a broker with the collected records. The arguments are the fields that a product does not collect."""
        return Broker(
            id=self.id,
            kind=self.kind,
            family=family,
            texts=tuple(self.texts),
            comments=comments,
            called=self.called,
            settings=self.settings,
            nodes=tuple(self.nodes),
            listeners=tuple(self.listeners),
            routes=tuple(self.routes),
            clients=tuple(self.clients),
            client_ids=tuple(self.client_ids),
            logins=tuple(self.logins),
            problems=tuple(self.problems),
            peers=tuple(self.peers),
            ports_known=self.ports_known,
            fragment=self.fragment,
            shares_nodes=self.shares_nodes,
            origins=self.origins,
            has_config=self.has_config,
            has_own_network=self.has_own_network,
            published_ports=self.published_ports,
            consulted=consulted,
            project=self.project,
            doubt=self.doubt,
            replicas=self.replicas,
            seeds=self.seeds,
            checked=self.checked,
            assumed_objects=tuple(self.assumed_objects),
            assumed=frozenset(self.assumed),
            prerequisites=tuple(self.prerequisites),
            connections=tuple(self.connections),
            users=self.users,
            features=self.features,
            self_routes=tuple(self.self_routes),
            placed=self.placed,
            separate_replicas=self.separate_replicas,
            started_by=self.started_by,
        )

    def at(self, sourced: Sourced) -> At:
        """Return the location of a string from a packaging file, and add that file to `texts`."""
        names = [name for name, _ in self.texts]
        if sourced.file not in names:
            names.append(sourced.file)
            self.texts.append((sourced.file, sourced.text))
        start, end = sourced.span
        return At(start.line - 1, start.column - 1, end.line - 1, end.column - 1, names.index(sourced.file))

    def add_checked(self, counts: Mapping[ProvedStatement, int]) -> None:
        """Count more routing settings as checked."""
        self.checked.update({claim: self.checked.get(claim, 0) + count for claim, count in counts.items()})

    def listen_only_on(self, ports: Iterable[int]) -> None:
        """Record the ports of an image's own configuration. What each one serves stays unknown."""
        self.listeners[:] = [Listener(port, self.nodes[0].at) for port in ports]
        self.ports_known = True

    def incomplete(self, at: At, message: str, help_: str, *, effect: Effect = Effect.ROUTE) -> None:
        """Record a gap (MOM816): input that could affect routing and was not evaluated."""
        self.problems.append(gap(at.span, message, help_, file=self.file_of(at), effect=effect))

    def is_unknown(self, text: str, at: At, what: str, *, effect: Effect = Effect.ROUTE) -> bool:
        """Record a gap and return True if `text` contains a placeholder. `what` is a noun: "bridge address"."""
        names = unknown_names(text)
        if names:
            message = phrase("setting-depends-on", what=what, name=names[0])
            if f"${{{names[0]}}}" in text:  # Interpreters write their unknown values in this form.
                message = depends_on(phrase("the-setting", what=what), names[0])
            is_variable = names[0].replace(".", "_").replace("-", "_").isidentifier()
            help_ = (
                f"set it with `--var {names[0]}=VALUE`"
                if is_variable
                else "use a literal value or a variable, or check the rendered file instead"
            )
            cause = names[0] if is_variable else ""
            self.problems.append(gap(at.span, message, help_, file=self.file_of(at), effect=effect, cause=cause))
        return bool(names)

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
        severity: Severity | None = None,
        fix: Fix | None = None,
        doubt: str = "",
    ) -> None:
        """Record a fault at a location in this configuration. Use `incomplete` for a gap."""
        file, data = self.file_of(at), dict(about or {})
        problem = Problem(code, at.span, message, help_, related, file, label, data, severity, fix)
        self.problems.append(graded(problem, doubt) if doubt else problem)
