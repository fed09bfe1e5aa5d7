"""List the conditions of each hop of a route for the diagram, as ``momlint why`` does.

A *hop* is a link, or the connection of a client to its broker. A *condition* is something that the hop needs in order
to carry a message, such as a valid login or a matching filter. Each is checked, assumed or violated.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from momlint.findings.masking import mask
from momlint.findings.verdict import Condition, Standing
from momlint.tools.flow.clients import checked_conditions
from momlint.tools.flow.conditions import CheckedCondition, LinkConditions
from momlint.tools.view.diagram import DrawnCondition, RouteEnd

if TYPE_CHECKING:
    from momlint.findings.verdict import RequirementState
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved_clients import ClientEnd
    from momlint.tools.view.diagram import Picture, SourceLocations

_WORDS: Final = {Standing.MET: "checked", Standing.ASSUMED: "assumed", Standing.BROKEN: "violated"}
FORWARDS: Final = CheckedCondition(Condition.FILTER, Standing.MET, "the link forwards the message")


class HopConditions:
    """Adds the conditions of links and clients to a diagram, and returns their indices."""

    def __init__(self, picture: Picture, loaded: LoadedTopology, places: SourceLocations) -> None:
        assert loaded.topology is not None
        self._picture, self._links = picture, loaded.topology.links
        self._opened = places.unit_of(loaded)
        self._configured = None if self._opened is None else LinkConditions(self._opened, loaded)
        self._known: dict[tuple[int, CheckedCondition], tuple[int, ...]] = {}

    def of_link(self, link: int, filter_: CheckedCondition = FORWARDS) -> tuple[int, ...]:
        """Return the conditions of a link. A message never reaches the filter of a broken link."""
        if (link, filter_) not in self._known:
            listed = self._configured.of(self._links[link].id) if self._configured else ()
            conditions = {entry.condition: entry for entry in listed}
            if all(entry.standing is not Standing.BROKEN for entry in listed):
                conditions.setdefault(Condition.FILTER, filter_)
            self._known[link, filter_] = self._added(conditions[name] for name in Condition if name in conditions)
        return self._known[link, filter_]

    def of_client(self, client: ClientEnd, record: RequirementState, refusal: str, *, works: bool) -> RouteEnd:
        """Return the end of a route at a client. `refusal` is the reason why the client cannot work, if any.

        If the route `works` in normal operation, the rights of the client are either checked or assumed.
        """
        if self._opened is None:
            return RouteEnd()
        conditions = [*checked_conditions(self._opened, client.hop.conditions)]
        named = (entry for entry in record.clients if (entry.name, entry.role) == (client.name, client.role))
        assumed = {name.removeprefix("client-") for entry in named for name in entry.assumed}
        if refusal and all(entry.standing is not Standing.BROKEN for entry in conditions):
            conditions.append(CheckedCondition(Condition.PERMISSION, Standing.BROKEN, refusal))
        elif works and "permission" not in assumed:
            verb = "write" if client.role == "publishers" else "read"
            conditions.append(CheckedCondition(Condition.PERMISSION, Standing.MET, f"its user may {verb} the messages"))
        assumed -= {entry.condition.value for entry in conditions}
        others = (DrawnCondition(name, "assumed", "the input does not show it") for name in sorted(assumed))
        return RouteEnd(mask(client.name), checks=(*self._added(conditions), *map(self._picture.condition, others)))

    def _added(self, conditions: Iterable[CheckedCondition]) -> tuple[int, ...]:
        """Add conditions to the diagram, and return their indices."""
        drawn = (
            DrawnCondition(entry.condition.value, _WORDS[entry.standing], mask(entry.reason), entry.location)
            for entry in conditions
        )
        return tuple(map(self._picture.condition, drawn))
