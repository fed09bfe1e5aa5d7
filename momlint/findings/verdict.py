"""Defines the verdict of a run as a record. `momlint.checking.verdict` decides it, and the reports only word it."""

from __future__ import annotations

import enum
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Literal, NamedTuple, TypeAlias

from momlint.findings.census import CensusEntry
from momlint.findings.settings import Acknowledgement, Setting


class Status(enum.StrEnum):
    """The outcome of a run. `FAILED` differs from `NOT_PROVED` only in that a reported finding fails the run."""

    PROVED = "proved"
    FAILED = "failed"
    NOT_PROVED = "not-proved"
    INCOMPLETE = "incomplete"
    UNDECIDED = "undecided"
    NOTHING_TO_PROVE = "nothing-to-prove"


class State(enum.StrEnum):
    """What the checks showed about a property or a requirement, from the worst result to the best."""

    FAILS = "fails"
    DOUBTED = "doubted"
    UNDECIDED = "undecided"
    DEPENDS_ON_GAP = "depends-on-gap"
    UNCHECKED = "unchecked"
    HOLDS = "holds"


class Condition(enum.StrEnum):
    """What a message needs to cross a link, in the order in which it needs them."""

    START = "start"
    CONNECT = "connect"
    LOGIN = "login"
    PERMISSION = "permission"
    FILTER = "filter"
    ACCEPT = "accept"


class Standing(enum.StrEnum):
    """What the input shows about a `Condition` of one link."""

    MET = "met"
    BROKEN = "broken"
    ASSUMED = "assumed"


class Unshown(enum.StrEnum):
    """A part of an assumed connection that the input does not show. The values name the assumptions about a client."""

    NETWORK = "client-network"
    PORT = "client-port"
    TLS = "client-tls"
    SASL = "client-sasl"
    ADVERTISED = "client-advertised"


class Property(enum.StrEnum):
    """A kind of statement that momlint proves."""

    LOOP_FREEDOM = "loop-freedom"
    DUPLICATE_FREEDOM = "duplicate-freedom"
    DELIVERY = "delivery"
    DURABILITY = "durability"
    FORBIDDEN_DELIVERY = "forbidden-delivery"
    FAULT_TOLERANCE = "fault-tolerance"
    BUDGETS = "budgets"
    SPECIFICATIONS = "specifications"
    ORDERING = "ordering"
    CLIENT_PROPERTIES = "client-properties"
    CLIENT_ACCESS = "client-access"
    INTERNAL_ROUTING = "internal-routing"
    LINKS = "links"
    DESIGN = "design-conformance"


#: The properties that an entry of ``topics`` can require.
REQUIRED = frozenset(
    {Property.DELIVERY, Property.DURABILITY, Property.FORBIDDEN_DELIVERY, Property.FAULT_TOLERANCE, Property.BUDGETS}
)
#: A check covers these properties only if a topology file states a requirement, a specification or a design.
STATED = REQUIRED | {Property.SPECIFICATIONS, Property.DESIGN, Property.ORDERING, Property.CLIENT_PROPERTIES}


class Evidence(NamedTuple):
    """A finding or gap behind a state. It `is_hidden` if the report omits it, for example because of a baseline."""

    code: str
    file: str
    line: int
    is_hidden: bool = False
    #: Whether the finding only questions an exemption. It then prevents no certificate.
    is_acceptable: bool = False


class SolverCheck(enum.StrEnum):
    """What the SMT solver did for a property, from the least to the most."""

    NONE = "none"
    #: It answered only some of the property's queries.
    PARTIAL = "partial"
    #: For some queries, it only checked a witness that the graph engine supplied.
    WITNESS = "witness"
    #: It searched for a counterexample to every query.
    SEARCH = "search"


class Trusted(enum.StrEnum):
    """Work of the graph engine that the SMT solver took as given. The solver cannot detect a bug in it."""

    #: The next hops or the paths of the messages, and their ends after failover.
    PATHS = "paths"
    #: A network in which some brokers or topics stand for others.
    REDUCED_NETWORK = "reduced-network"
    #: A selection of the tolerated failures.
    SELECTED_FAILURES = "selected-failures"
    #: One topic of each class in a large table.
    ALIKE_TOPICS = "alike-topics"


class EngineUse(NamedTuple):
    """The engines that checked a query or a property, and the part of the SMT solver in that."""

    engines: tuple[str, ...] = ()
    solver: SolverCheck = SolverCheck.NONE
    trusted: tuple[Trusted, ...] = ()
    #: Whether the solver has answered a query that no other engine has.
    is_decided_by_solver: bool = False

    def trusting(self, *work: Trusted) -> EngineUse:
        """Return this engine use with more work that the solver took as given. Without the solver, nothing changes."""
        if self.solver is SolverCheck.NONE:
            return self
        return self._replace(trusted=tuple(sorted({*self.trusted, *work})))

    def joined(self, other: EngineUse) -> EngineUse:
        """Return the engine use of a result that needs both parts."""
        solver = min(self.solver, other.solver, key=list(SolverCheck).index)
        if solver is SolverCheck.NONE and self.solver is not other.solver:
            solver = SolverCheck.PARTIAL
        engines = tuple(sorted({*self.engines, *other.engines}))
        is_decided_by_solver = self.is_decided_by_solver or other.is_decided_by_solver
        return EngineUse(engines, solver, self.trusted, is_decided_by_solver).trusting(*other.trusted)


def add_engine_use(by_property: dict[Property, EngineUse], names: Iterable[Property], engine_use: EngineUse) -> None:
    """Record the engine use of one more part of some properties."""
    for name in names:
        by_property[name] = by_property.get(name, engine_use).joined(engine_use)


def add_engine_uses(total: dict[Property, EngineUse], part: Mapping[Property, EngineUse]) -> None:
    """Record the engine uses of another part of an analysis."""
    for name, engine_use in part.items():
        add_engine_use(total, [name], engine_use)


def counted_engine_use(engines: Iterable[str], *, solved: int, asked: int) -> EngineUse:
    """Return the engine use of a property of whose `asked` queries the solver searched a number."""
    solver = SolverCheck.SEARCH if solved >= asked else SolverCheck.PARTIAL
    return EngineUse(tuple(sorted(engines)), solver if solved else SolverCheck.NONE)


class PropertyState(NamedTuple):
    """The state of one property in all checked deployments, and the engines that checked it."""

    name: Property
    state: State
    findings: tuple[Evidence, ...] = ()
    engines: tuple[str, ...] = ()
    solver: SolverCheck = SolverCheck.NONE
    trusted: tuple[Trusted, ...] = ()
    is_decided_by_solver: bool = False

    @property
    def engine_use(self) -> EngineUse:
        """Return the fields about the engines."""
        return EngineUse(self.engines, self.solver, self.trusted, self.is_decided_by_solver)


#: The keys of an entry of ``topics`` that can list a client.
ClientRole: TypeAlias = Literal["publishers", "subscribers", "never"]


class RequiredClient(NamedTuple):
    """A client in an entry of ``topics``, the key that lists it, and the conditions that are `assumed` of it."""

    name: str
    role: ClientRole
    assumed: tuple[str, ...] = ()


class ReachingClient(NamedTuple):
    """A client that reaches all its brokers, and the conditions that are `assumed` of it."""

    name: str
    assumed: tuple[str, ...] = ()


class RequirementState(NamedTuple):
    """The state of one entry of ``topics``. `reason` is a clause that explains why it does not hold.

    `routes` counts the pairs of a publisher and a subscriber, and `forbidden` the pairs that ``never`` names. `exempt`
    counts the routes that need not deliver in a failure scenario, once for each scenario.
    """

    topic: str
    file: str
    line: int
    state: State
    reason: str = ""
    findings: tuple[Evidence, ...] = ()
    routes: int = 0
    forbidden: int = 0
    exempt: int = 0
    clients: tuple[RequiredClient, ...] = ()
    #: The number of requirements that it stands for, which is more than 1 for a class of topics. The counts cover all.
    alike: int = 1
    #: If a subscriber's further copies decide the state: the state, reason and findings that it has apart from them.
    without_copies: tuple[State, str, tuple[Evidence, ...]] | None = None

    @property
    def has_only_duplicates(self) -> bool:
        """Return whether it would hold, except that a subscriber gets or may get further copies."""
        return self.without_copies is not None and self.without_copies[0] is State.HOLDS

    def apart_from_duplicates(self) -> RequirementState:
        """Return the state for a claim that says nothing about duplicates, such as a certificate."""
        if self.without_copies is None:
            return self
        state, reason, findings = self.without_copies
        return self._replace(state=state, reason=reason, findings=findings, without_copies=None)


#: Why a route is exempt: one of its ends is down without a failover target, no path joins its ends, or a failure that
#: ``tolerate`` covers stops one of them.
ExemptionReason: TypeAlias = Literal["publisher-down", "subscriber-down", "no-path", "tolerated-failure"]


class ExemptRoute(NamedTuple):
    """A required route that need not deliver in the failure scenario `colour`.

    `topic` is None in a topology without topics. `colour` is None for the failures that ``tolerate`` covers.
    """

    topic: str | None
    publisher: str
    subscriber: str
    colour: str | None
    reason: ExemptionReason


#: The most exempt routes that one topology names. Their count includes the others.
MAX_EXEMPTIONS = 5_000
#: The condition that accepted findings exempt some routes.
ACCEPTED_EXEMPTIONS = "accepted-exemptions"
#: The condition that every run with ``--base`` assumes.
BASE_RUNS = "base-runs"
#: The condition that links and settings exist which only a topology file has.
WRITTEN_ONLY = "written-only"


class Assumption(NamedTuple):
    """A condition that a proof needs and that no check established, with the number of links that need it."""

    condition: str
    links: int = 0


class AssumedDetail(NamedTuple):
    """The `condition` of an `Assumption`, and a text that names one of the things which it concerns."""

    condition: str
    subject: str = ""


class Limit(NamedTuple):
    """Something that momlint did not check, although a reader could take a claim to include it.

    `name` is a key of `momlint.report.not_covered.LIMITS`. `subjects` names the entries or links that it concerns, if
    its wording lists them.
    """

    name: str
    subjects: tuple[str, ...] = ()


def merged_limits(limits: Iterable[Limit]) -> tuple[Limit, ...]:
    """Return one limit for each name, with all its subjects. Names and subjects are sorted."""
    subjects: dict[str, set[str]] = {}
    for limit in limits:
        subjects.setdefault(limit.name, set()).update(limit.subjects)
    return tuple(Limit(name, tuple(sorted(subjects[name]))) for name in sorted(subjects))


class Omission(enum.StrEnum):
    """Why a verdict does not cover a declared link."""

    #: Neither the destination nor a policy for it is in the input.
    EXTERNAL_DESTINATION = "external-destination"
    #: The destination is of a type that momlint does not check, such as an HTTPS endpoint.
    UNCHECKED_TARGET_TYPE = "unchecked-target-type"
    #: Something that momlint did not read may hold the grant that the link needs.
    GRANT_ELSEWHERE = "grant-elsewhere"
    UNKNOWN_POLICY = "unknown-policy"
    UNKNOWN_FILTER = "unknown-filter"
    UNKNOWN_VALUE = "unknown-value"
    #: The product's documentation does not specify what happens.
    UNDOCUMENTED = "undocumented"


class Coverage(NamedTuple):
    """Counts the links that a managed service declares. A link is covered if it was found sound or faulty."""

    covered: int = 0
    #: The number of links that are not covered, for each reason that occurs, in the order of `Omission`.
    omitted: tuple[tuple[Omission, int], ...] = ()
    #: The links whose two ends the input declares, and those of them that are covered.
    internal: int = 0
    internal_covered: int = 0

    @property
    def declared(self) -> int:
        """Return the number of all declared links."""
        return self.covered + sum(number for _, number in self.omitted)


def total_coverage(parts: Iterable[Coverage]) -> Coverage:
    """Add up the coverage of several links or inputs."""
    covered = internal = internal_covered = 0
    omitted: Counter[Omission] = Counter()
    for part in parts:
        covered += part.covered
        internal += part.internal
        internal_covered += part.internal_covered
        omitted.update(dict(part.omitted))
    reasons = tuple((reason, omitted[reason]) for reason in Omission if omitted[reason])
    return Coverage(covered, reasons, internal, internal_covered)


class DeploymentState(NamedTuple):
    """The verdict of one deployment or topology file. `name` is a path, and `result` is a sentence."""

    name: str
    status: Status
    services: int
    result: str
    #: The files with the values that its charts were rendered with.
    values: tuple[str, ...] = ()
    #: The assumed conditions that stand for guesses, each with a clause that says what was guessed.
    guesses: tuple[tuple[str, str], ...] = ()


class LevelScope(NamedTuple):
    """Some entries of ``topics``, and the tolerated failures that they must survive. `survives` is empty for none."""

    topics: tuple[str, ...]
    survives: str
    #: Whether ``subscriptions`` must survive these failures too.
    has_subscriptions: bool = False


class Verdict(NamedTuple):
    """What a run proved. A property that is absent was neither checked nor refuted."""

    status: Status = Status.NOTHING_TO_PROVE
    properties: tuple[PropertyState, ...] = ()
    requirements: Sequence[RequirementState] = ()
    assumptions: tuple[Assumption, ...] = ()
    coverage: Coverage = Coverage()
    census: tuple[CensusEntry, ...] = ()
    #: The failed ones come first, and then those with the most services.
    deployments: tuple[DeploymentState, ...] = ()
    exemptions: tuple[ExemptRoute, ...] = ()
    #: The brokers whose routes are exempt while a tolerated failure leaves them no path.
    unprotected: tuple[str, ...] = ()
    #: The groups of topics of each topology in which an entry has its own ``tolerate``.
    service_levels: tuple[LevelScope, ...] = ()
    limits: tuple[Limit, ...] = ()
    #: What the operator must set. Only a proved verdict has settings.
    settings: tuple[Setting, ...] = ()
    acknowledgements: tuple[Acknowledgement, ...] = ()
