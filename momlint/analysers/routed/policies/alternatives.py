"""Find the paths that break a custom rule and that the overlay lacks: over another uplink, or after another tie."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.routed.uplinks.walks import WalkSearch, brokers_of
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Severity, Witness
from momlint.model.topology.uplinks import has_client_edges, required_topics

if TYPE_CHECKING:
    from momlint.analysers.custom_rules.form import CustomRule
    from momlint.analysers.routed.budgets.longest import Choices
    from momlint.analysers.routed.diagnosis.context import CheckContext


class OtherPath(NamedTuple):
    """A path of the topic with some name, or of none. `uplinks` describes those that its edges have chosen."""

    topic: str
    homes: tuple[int, int]
    colour: int
    brokers: tuple[int, ...]
    dest: int
    needs_tie: bool
    uplinks: str

    def witness(self, context: CheckContext) -> Witness:
        """Return the path as the example of a finding."""
        walk, failed = context.names(self.brokers), context.failed_names(self.colour)
        return Witness(context.colour_name(self.colour), walk[0], context.name(self.dest), walk, cut=failed)

    def label(self, fault: str, context: CheckContext) -> str:
        """Describe a fault of the path with the conditions under which a message takes it."""
        tie = " on an equally short path" if self.needs_tie else ""
        uplinks = f" if {self.uplinks}" if self.uplinks else ""
        return f"{fault}{tie}{uplinks}{context.unnamed(self.colour)}"


def with_tie(policy: CustomRule, draft: Draft, *, needs_tie: bool) -> Draft:
    """Lower an error that needs a tie to a warning that withholds the proof. A milder finding stays as it is."""
    if not needs_tie or policy.rule.severity is not Severity.ERROR:
        return draft
    return replace(draft, message=phrase("tie-breaks-rule", fault=draft.message), warned=True)


def other_paths(
    context: CheckContext,
    trait: Callable[[int], Hashable],
    is_checked: Callable[[int, int], bool],
    faulty: Callable[[Choices], Sequence[tuple[int, ...]]],
    *,
    with_ties: bool,
) -> Iterator[OtherPath]:
    """Yield the `faulty` paths of the routes whose homes are checked. `trait` tells apart what the rule does."""
    topology = context.topology
    if not with_ties and not has_client_edges(topology):
        return
    search = WalkSearch(topology, context.overlay, context.all_colours)
    for topic in required_topics(topology):
        for group in search.route_groups(topic.publishers, topic.subscribers, trait):
            has_client = search.is_client[group.first.server] or search.is_client[group.last.server]
            if not (with_ties or has_client) or not is_checked(group.first.home, group.last.home):
                continue
            for colours, shared in search.walks(group.first, group.last, group.colours):
                if not faulty(shared) or (example := group.example(colours)) is None:
                    continue
                first, last, colour = example
                choices = search.walk(first, last, colour)
                own = brokers_of(choices.source, choices.own_path())
                for brokers in faulty(choices):
                    yield OtherPath(
                        topic.name,
                        homes=(first.home, last.home),
                        colour=colour,
                        brokers=brokers,
                        dest=last.server,
                        needs_tie=brokers != own[: len(brokers)],
                        uplinks=search.describe_uplinks(first, last, brokers),
                    )
