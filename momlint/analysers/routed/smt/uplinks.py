"""Let an SMT solver search for an uplink that loses a topic's messages or exceeds its budget.

The solver chooses the failure, the route and both uplinks, and derives the paths. The scripts read only the model's
arcs, and share no code with `momlint.analysers.routed.uplinks`. One script covers all destinations whose messages take
shortest paths. Each other destination gets a script that derives its next hops, as those of the budgets do.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.routed.budgets.model import Budget, BudgetModel, Server, UplinkGoal
from momlint.analysers.routed.smt.budgets import BudgetScript
from momlint.analysers.routed.smt.delivery import LossScript
from momlint.analysers.routed.smt.scenarios import ScenarioChoice, all_of
from momlint.analysers.solving.choose import open_session
from momlint.base.rendering import template
from momlint.model.topology.uplinks import required_topics

if TYPE_CHECKING:
    from momlint.analysers.routed.smt.scripts import CommentNames
    from momlint.analysers.solving.limits import SolverLimits
    from momlint.model.topology.takeover import Role


class ScriptEnd(NamedTuple):
    """A broker at a hub, with the term that it serves clients there. The step between the two adds `length`."""

    broker: int
    hub: int
    works: str
    length: int
    has_choice: bool


class UplinkQuery(NamedTuple):
    """The homes of a topic's clients, and a budget under the first topic with those homes. None asks for a loss."""

    publishers: tuple[int, ...]
    subscribers: tuple[int, ...]
    budget: Budget | None


class UplinkScript:
    """The data of ``uplinks.smt2.j2``, for the destinations among `dests` whose messages take shortest paths."""

    def __init__(self, model: BudgetModel, query: UplinkQuery, dests: Container[int] | None = None) -> None:
        self._model = model
        self.budget = query.budget
        self._is_hub = is_hub = [broker.transit for broker in model.topology.brokers]
        self.scenarios = ScenarioChoice(model, range(len(model.topology.links)), range(len(is_hub)))
        self.hubs = [broker for broker in range(len(is_hub)) if is_hub[broker]]
        self.leaving = {
            hub: [arc for head, arcs in model.hops[hub].items() if is_hub[head] for arc in arcs] for hub in self.hubs
        }
        self.direct = [arc for arc in model.arcs if not is_hub[arc.tail] and not is_hub[arc.head]]
        self.starts = list(self._ends(query.publishers, "publishers"))
        self.ends = [end for end in self._ends(query.subscribers, "subscribers") if end.broker not in model.hub_routed]
        if dests is not None:
            self.ends = [end for end in self.ends if end.broker in dests]

    def _ends(self, homes: Sequence[int], role: Role) -> Iterator[ScriptEnd]:
        model = self._model
        measure = "hops" if self.budget is None else self.budget.measure
        for server in model.servers_of(homes, role):
            broker, serves = server.broker, self.scenarios.serves(server)
            if role == "publishers":
                start = model.start(measure, broker)
                steps = [(arc.head, arc) for arcs in model.hops[broker].values() for arc in arcs]
            else:
                start, steps = 0, [(arc.tail, arc) for arc in model.arcs_into[broker]]
            if self._is_hub[broker]:
                yield ScriptEnd(broker, broker, serves, start, has_choice=False)
                continue
            uplinks = [(hub, arc) for hub, arc in steps if self._is_hub[hub]]
            for hub, arc in uplinks:
                works = all_of([serves, f"(not {self.scenarios.arc_down(arc)})"])
                yield ScriptEnd(broker, hub, works, start + arc.length(measure), has_choice=len(uplinks) > 1)

    def text(self, names: CommentNames | None = None, topic: str = "") -> str:
        """Render the script, with comments about a `topic` if `names` is given."""
        return template("smt/uplinks.smt2.j2").render(
            s=self, names=names, topic=ascii(topic), brokers=range(len(self._is_hub))
        )


def queries_of(model: BudgetModel, goals: Sequence[UplinkGoal]) -> dict[UplinkQuery, list[UplinkGoal]]:
    """Return the distinct queries, each with the goals that it decides."""
    topics = required_topics(model.topology)
    queries: dict[UplinkQuery, list[UplinkGoal]] = {}
    first_topics: dict[tuple[Sequence[int], Sequence[int]], int] = {}
    for goal in goals:
        topic = topics[goal.topic]
        first = first_topics.setdefault((topic.publishers, topic.subscribers), goal.topic)
        budget = None if goal.budget is None else goal.budget._replace(topic=first)
        queries.setdefault(UplinkQuery(topic.publishers, topic.subscribers, budget), []).append(goal)
    return queries


def is_refuted(model: BudgetModel, query: UplinkQuery, solver: str, limits: SolverLimits) -> bool:
    """Return whether the solver finds a counterexample. May raise `GaveUp`."""
    return any(open_session(solver, script, limits).find() is not None for script in _scripts(model, query))


def _scripts(model: BudgetModel, query: UplinkQuery) -> Iterator[str]:
    subscribers_at: dict[int, list[Server]] = {}
    for server in model.servers_of(query.subscribers, "subscribers"):
        subscribers_at.setdefault(server.broker, []).append(server)
    if not subscribers_at.keys() <= model.hub_routed:
        yield UplinkScript(model, query).text()
    publishers = {server.broker for server in model.servers_of(query.publishers, "publishers")}
    for dest in sorted(model.hub_routed.intersection(subscribers_at)):
        sources = {source for source in publishers if model.has_uplink_choice(source, dest)}
        if not sources:
            continue
        if query.budget is None:
            yield LossScript(
                model, dest, dict.fromkeys(subscribers_at[dest], frozenset(query.publishers)), sources
            ).text()
        else:
            served = [(query.budget, server) for server in subscribers_at[dest]]
            yield BudgetScript(model, dest, served, any_uplink=True, sources=sources).text()
