"""Define the results of a requirement in the scenarios of a diagram. Indices are as in `momlint.tools.view.form`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal, NamedTuple, TypeAlias

if TYPE_CHECKING:
    from momlint.answers.records import Length
    from momlint.findings import Position
    from momlint.findings.verdict import RequirementState
    from momlint.model.topology.forbidden import ForbiddenBrokers
    from momlint.model.topology.takeover import Role
    from momlint.tools.view.spellings import Spelling

#: The result of a requirement in one scenario. ``open`` means that the verdict neither proves nor refutes it there.
Result: TypeAlias = Literal["holds", "fails", "exempt", "open"]


class WorstCase(NamedTuple):
    """The result of a requirement under all tolerated failures, and the worst of those.

    That is a `state`, a `finding` of the report, or some failed `links` and `brokers` with the `way` of one message.
    """

    result: Result
    lengths: tuple[Length, ...] = ()
    state: int | None = None
    finding: int | None = None
    way: int | None = None
    links: tuple[int, ...] = ()
    brokers: tuple[int, ...] = ()
    #: Whether a tolerated failure exempts one of its routes. `result` is that of the other routes and failures.
    has_exemptions: bool = False
    #: The state of each of the `lengths`, if no single one has them all.
    length_states: tuple[int, ...] = ()


class TopicRole(NamedTuple):
    """The `brokers` that publish a topic, or that subscribe to it. `entry` is where its written entry starts."""

    role: Role
    key: str
    #: The topic or filter that their clients use. The key may be only a label.
    name: Spelling
    entry: tuple[str, Position]
    brokers: tuple[int, ...]


class TopicBan(NamedTuple):
    """The `brokers` that a topic must never reach."""

    name: Spelling
    brokers: ForbiddenBrokers


class LostMessage(NamedTuple):
    """The `way` of a finding's message, its `usual` one without the failure, and the `standbys` in use at its ends."""

    way: int
    usual: int | None
    standbys: tuple[int, ...]


class RequirementSummary(NamedTuple):
    """The result of a requirement in one scenario. `example` is its worst route, or -1."""

    result: Result
    says: str
    example: int = -1
    lengths: tuple[Length, ...] = ()
    #: Whether a route is exempt. `result` is that of the other routes, if there are any.
    has_exemptions: bool = False


class DrawnRequirement(NamedTuple):
    """The routes of an entry of the verdict, as indices into `Picture.pairs` followed by `Picture.routes`.

    `usual` and `others` are as in `Pair`. `omitted` counts the routes that the page does not show.
    """

    record: RequirementState
    routes: tuple[int, ...]
    usual: RequirementSummary
    others: dict[int, RequirementSummary]
    omitted: int = 0
    worst: WorstCase | None = None
    #: The tolerated failures that it must survive, if the entries of its topology have their own ``tolerate``.
    survives: str | None = None
