"""Defines `Design`, the input of every product's plan, and `Refusal`, a key that no broker file can implement."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.bridged.storage.route_ends import RouteEnds, RouteFinder
from momlint.findings import Place
from momlint.findings.settings import Setting

if TYPE_CHECKING:
    from momlint.analysers.bridged.propagation.outcomes import Outcomes
    from momlint.model.recorded_plan import RecordedPlan
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.sections.link_model import LinkEntry


class Design:
    """A bridged topology with a product, and the routes that it requires. Its searches raise `TooLarge`.

    `listed` has the settings of its verdict. The plan takes from them the limits that the sums of backlogs need.
    `earlier` has what the brokers of its folder may hold, and `allows_loss` is ``--allow-loss``.
    """

    def __init__(
        self,
        loaded: LoadedTopology,
        outcomes: Outcomes,
        listed: Sequence[Setting] = (),
        earlier: RecordedPlan | None = None,
        *,
        allows_loss: bool = False,
    ) -> None:
        assert loaded.topology is not None
        self.loaded = loaded
        self.topology = loaded.topology
        self.outcomes = outcomes
        self.net = outcomes.net
        self.listed = listed
        self.earlier: RecordedPlan = earlier or {}
        self.allows_loss = allows_loss

    def after(self, earlier: RecordedPlan, *, allows_loss: bool = False) -> Design:
        """Return the same design for brokers that may run an `earlier` plan."""
        return Design(self.loaded, self.outcomes, self.listed, earlier, allows_loss=allows_loss)

    @cached_property
    def finder(self) -> RouteFinder:
        """Return the source of the ends, the stores and the failures of the requirements."""
        return RouteFinder(self.net)

    @cached_property
    def routes(self) -> list[RouteEnds]:
        """Return each requirement that has a publisher and a subscriber, with the failover targets of both."""
        return [*self.finder.ends(self.outcomes.listed.required)]

    @cached_property
    def has_max_outage(self) -> bool:
        """Return whether a requirement depends on the size of a backlog."""
        return any(topic.max_outage for topic in self.topology.topics)

    @cached_property
    def link_entries(self) -> dict[Place, LinkEntry]:
        """Return the entries of ``links`` in their long form, by their places."""
        return dict(self.loaded.link_entries())


class Refusal(NamedTuple):
    """A key of a design that no broker file can implement.

    `reason` is a clause such as "a bridge cannot give one name to all the topics of a wildcard". `advice` says what to
    write instead, such as "rename with `strip` and `add`".
    """

    place: Place
    reason: str
    advice: str = ""


def design_of(loaded: LoadedTopology, listed: Sequence[Setting] = ()) -> Design:
    """Return the design of a valid topology, outside a check. Its searches use only the graph engine."""
    from momlint.analysers.bridged.model.form import net_of
    from momlint.analysers.bridged.propagation.outcomes import Outcomes

    assert loaded.topology is not None
    return Design(loaded, Outcomes(net_of(loaded.topology), "graph"), listed)
