"""Turn the results of the search over uplinks into findings (MOM308), and into queries for the solver.

The edge ``mill`` has *uplinks* to the hubs ``east`` and ``west``, and keeps any one that works. The search may find
three kinds of fault:

- A *separation*: no path leads from the publisher's hub to ``west``, although one leads to ``east``.
- A *misrouting*: a path leads to ``west``, but the configured routes lose the message.
- An *overrun*: the message arrives over ``west``, but exceeds a budget.

An `Attachment` is an end of a route with the uplink that it uses. An `Example` is a path between two of them in one
scenario. Topics, brokers and routes (*rows*) are indices.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from momlint.base.components import DisjointSets
from momlint.base.decimals import written
from momlint.base.phrasing import counted, phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft, Subject, Witness
from momlint.model.routed.budgets import Budget, BudgetModel, UplinkGoal
from momlint.model.routed.overlay import NO_ROW
from momlint.prove.routed.next_hops.routing import entry
from momlint.prove.routed.requests import UplinksRequest
from momlint.prove.routed.uplinks.search import Example, Record, UplinkSearch
from momlint.prove.routed.uplinks.walks import Attachment, Scenario, UplinkNetwork
from momlint.rules.routed import subjects
from momlint.rules.routed.context import CheckContext

_KEEPS: Final = "an edge keeps any uplink that works"


class UplinkFindings:
    """The faults of the uplinks of one topology. Creating it runs the search."""

    def __init__(self, context: CheckContext, model: BudgetModel, *, only_loops: bool = False) -> None:
        self._context = context
        self._topology = context.topology
        self._model = model
        self._only_loops = only_loops
        self._network = UplinkNetwork(model)
        self._results = UplinkSearch(self._network, only_loops=only_loops).run()
        self._exceeded: dict[Budget, list[Record]] = defaultdict(list)
        for record, example in self._results.longest.items():
            if example.length > record.limit:
                self._exceeded[record.budget].append(record)

    def slowest_ms(self) -> float:
        """Return the highest latency of a path with a budget."""
        longest = self._results.longest
        lengths = [longest[record].length for record in longest if record.budget.measure == "latency"]
        return float(max(lengths, default=0) * self._model.unit)

    def record_queries(self) -> None:
        """Queue the results for the solver."""
        ask, results = self._context.ask, self._results
        # The solver reads the scenarios from the topology, so the search must have covered all of them.
        if not results.checked or any(colour.incomplete for colour in self._topology.colours):
            return
        subject = phrase("whether-uplinks-deliver")
        if results.joined_hubs is not None and not self._topology.colours_declared:
            ask.confirm_cases(results.joined_hubs, subject)
        else:
            deliveries = UplinksRequest(self._model, [*map(UplinkGoal, results.checked)], subject)
            ask.confirm(deliveries, frozenset(map(UplinkGoal, results.lost)))
        checked = set(results.checked)
        if goals := [UplinkGoal(budget.topic, budget) for budget in self._model.budgets if budget.topic in checked]:
            exceeded = frozenset(goal for goal in goals if goal.budget in self._exceeded)
            ask.confirm(UplinksRequest(self._model, goals, phrase("whether-uplinks-meet-budgets")), exceeded)

    def losses(self) -> Iterator[Draft]:
        """Yield one finding for each set of hubs that share edges and that a scenario separates.

        If links join the hubs, yield one finding for each route or broker at which the messages go astray.
        """
        # Two hubs join one set if an edge loses messages over one and not over the other. Each set gets one finding.
        hubs: DisjointSets[int] = DisjointSets()
        blamed = []
        # The topics with their examples, by the cause and by whether they need a tie.
        misrouted: dict[tuple[Subject, bool], list[tuple[int, Example]]] = defaultdict(list)
        for topic, examples in self._results.lost.items():
            for example in examples:
                ends = example.path.first, example.path.last
                if self._only_loops or self._network.are_joined(*ends, example.scenario.failed):
                    misrouted[self._cause(example), example.needs_tie].append((topic, example))
                    continue
                if not self._topology.topics and not any(example.scenario.failed):
                    continue  # The two hubs need a path too, so MOM301 reports the same mistake.
                unsafe, safe = self._blamed(example)
                hubs.join(unsafe.hub, safe.hub)
                blamed.append((unsafe.hub, topic, example))
        groups: dict[int, list[tuple[int, Example]]] = defaultdict(list)
        for hub, topic, example in blamed:
            groups[hubs.root(hub)].append((topic, example))
        for group in groups.values():
            yield self._separation(_simplest(group), {topic for topic, _ in group})
        for group in misrouted.values():
            yield self._misrouting(_simplest(group), {topic for topic, _ in group})

    def _blamed(self, example: Example) -> tuple[Attachment, Attachment]:
        """Return an uplink of a lost message, and the one of the same edge whose hub has a path."""
        first, last, failed = example.path.first, example.path.last, example.scenario.failed
        ends = self._network.ends(first.broker, last.broker, failed)
        joined = [(start, end) for start, end in ends if self._network.are_joined(start, end, failed)]
        # Blame the subscriber's uplink if changing it alone restores a path, and otherwise the publisher's.
        for start, end in joined:
            if start.hub == first.hub:
                return last, end
        start, _ = min(joined, key=lambda pair: pair[1].hub != last.hub)
        return first, start

    def _separation(self, example: Example, topics: Iterable[int]) -> Draft:
        name, path = self._context.name, example.path
        unsafe, safe = self._blamed(example)
        link = "another path" if safe.hub in self._model.hops[unsafe.hub] else "a link"
        return replace(
            self._loss(example, unsafe, topics),
            label=f"this uplink works, but no path leads from `{name(path.first.hub)}` to `{name(path.last.hub)}`",
            help=f"{_KEEPS}: add {link} between `{name(unsafe.hub)}` and `{name(safe.hub)}`",
        )

    def _misrouting(self, example: Example, topics: Iterable[int]) -> Draft:
        """Build the finding for a message that the routes between two connected hubs lose."""
        context, path = self._context, example.path
        hub, stop, dest = context.names((path.last.hub, path.brokers[-1], path.last.broker))
        rows, cause = self._rows(example), self._cause(example)
        own_rows = self._model.edge_rows.get(path.last.broker, {})
        if cause == subjects.FIXED_ROUTES:
            advice = "the routes do not avoid this failure: run `momlint plan` to generate recovery tables"
        elif any(row in own_rows.get(broker, ()) for broker, row in rows.items()):
            advice = f"a route that names `{dest}` applies whichever uplink `{dest}` keeps: name its hubs instead"
        elif cause[0] == "row":
            advice = f"the message follows the routes for `{hub}`: correct them"
        else:
            advice = f"the message follows the routes for `{hub}`: give `{stop}` a route for `{hub}`"
        draft = self._loss(example, path.choices[-1], topics)
        routes = [RelatedDraft(context.row_place(row), "the message follows this route") for row in rows.values()]
        return replace(
            draft,
            label=f"this uplink works, but the message {'loops' if path.loops else f'stops at `{stop}`'}",
            help=advice,
            data={**draft.data, "stop": stop},
            related=[*routes, *draft.related],
            about=[frozenset([cause, *map(subjects.row, rows.values())])],
        )

    def _rows(self, example: Example) -> dict[int, int]:
        """Return the configured route that a lost message follows at each hub that has one."""
        path, (failed, colour) = example.path, example.scenario
        towards, rows = self._network.towards(self._network.target(path.last)), {}
        for broker in (path.first.hub, *(arc.head for arc in path.astray)):
            if self._model.has_recovery:
                assert colour is not None
                _, row = entry(self._model.overlay, colour, towards.column, broker)
            else:
                row = towards.static_row(broker, failed)
            if row != NO_ROW:
                rows[broker] = row
        return rows

    def _cause(self, example: Example) -> Subject:
        """Identify what loses a message between two connected hubs: a route, a missing one, or all kept routes."""
        path, rows = example.path, self._rows(example)
        stop = path.brokers[-1]
        if self._context.keeps and any(example.scenario.failed) and not path.loops:
            return subjects.FIXED_ROUTES
        if not rows or not (path.loops or stop in rows or self._model.computes_routes):
            return subjects.entry(path.last.hub, stop)
        return subjects.row(min(rows.values()) if path.loops else [*rows.values()][-1])

    def _loss(self, example: Example, unsafe: Attachment, topics: Iterable[int]) -> Draft:
        """Build the common part of a finding about a lost message, at the `unsafe` uplink. It has no help yet."""
        name, path = self._context.name, example.path
        fields = {
            "source": name(path.first.broker),
            "dest": name(path.last.broker),
            "uses": self._network.describe(path),
        }
        if example.needs_tie:
            message = phrase("uplink-tie-loses-message", when=self._when(example.scenario), **fields)
        elif any(example.scenario.failed):
            message = phrase("uplink-loses-message-after-failure", when=self._when(example.scenario), **fields)
        else:
            message = phrase("uplink-loses-message", **fields)
        witness = self._witness(example)
        return Draft(
            "MOM308",
            self._place(unsafe),
            message,
            help="",
            data={"broker": name(unsafe.broker), "hub": name(unsafe.hub)},
            witness=witness,
            affected=Affected(self._names(topics)) if self._topology.topics else None,
            related=self._context.colour_defined(witness),
            warned=example.needs_tie,
        )

    def overruns(self) -> Iterator[Draft]:
        """Yield the worst path of each exceeded budget. Prefer one that needs no tie."""
        longest = self._results.longest
        for records in self._exceeded.values():
            worst = min(records, key=lambda record: (record.any_tie, record.limit - longest[record].length))
            yield self._overrun(worst, longest[worst])

    def _overrun(self, record: Record, example: Example) -> Draft:
        budget, witness = record.budget, self._witness(example)
        topic = self._topology.topics[budget.topic]
        has_failure = any(example.scenario.failed)
        if budget.measure == "latency":
            milliseconds = topic.latency_budget(has_failure=has_failure)
            place, allowed = topic.latency_place, f"{milliseconds:.15g} ms"
            takes = f"{written(example.length * self._model.unit)} ms"
        else:
            place, allowed, takes = topic.hops_place, counted(record.limit, "hop"), counted(example.length, "hop")
        source, dest, uses = witness.source, witness.destination, self._network.describe(example.path)
        fields = {"topic": topic.name, "allowed": allowed, "source": source, "dest": dest, "takes": takes, "uses": uses}
        uplinks = [RelatedDraft(self._place(end), "the path takes this uplink") for end in example.path.choices]
        draft = Draft(
            "MOM308",
            place,
            phrase("uplink-exceeds-budget", **fields),
            label=f"exceeded {self._when(example.scenario)}",
            label_place=topic.latency_budget_place(has_failure=has_failure) if budget.measure == "latency" else None,
            help=f"{_KEEPS}, whatever its cost: shorten this path, or raise the budget",
            data={"topic": topic.name, "measure": budget.measure},
            witness=witness,
            affected=Affected((topic.name,)),
            related=[*uplinks, *self._context.colour_defined(witness)],
            about=[frozenset([subjects.budget(budget.topic, budget.measure)])],
        )
        if not record.any_tie:
            return draft
        help_ = "raise the `cost` of a link between the hubs of this path, or raise the budget"
        return replace(draft, message=phrase("uplink-tie-exceeds-budget", **fields), help=help_, warned=True)

    def _names(self, topics: Iterable[int]) -> tuple[str, ...]:
        declared = self._topology.topics
        return tuple(declared[topic].name for topic in sorted(topics)) if declared else ()

    def _place(self, attachment: Attachment) -> Place:
        return self._topology.links[attachment.arcs[0].link].place

    def _when(self, scenario: Scenario) -> str:
        if scenario.colour is not None:
            return self._context.when(scenario.colour)
        return self._context.when_failed(sorted(scenario.failed.links), sorted(scenario.failed.brokers))

    def _witness(self, example: Example) -> Witness:
        context, (failed, colour) = self._context, example.scenario
        walk, dest = context.names(example.path.brokers), context.name(example.path.last.broker)
        if colour is not None:
            return Witness(context.colour_name(colour), walk[0], dest, walk)
        links = [self._topology.links[link].id for link in sorted(failed.links)]
        return Witness(None, walk[0], dest, walk, cut=(*links, *context.names(sorted(failed.brokers))))


def _simplest(group: Iterable[tuple[int, Example]]) -> Example:
    """Return the example of some topics with the fewest failures."""
    return min((example for _, example in group), key=lambda example: sum(map(len, example.scenario.failed)))
