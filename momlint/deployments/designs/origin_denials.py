"""Finds the leaf node connections that must deny a subject, because it has a JetStream origin on each side.

Core NATS would bring a message to both origins, and a source would then deliver it a second time.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.base.search import reachable
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.findings import Draft, RelatedDraft
from momlint.model.topology.nats_paths import Hop, forwards_some
from momlint.model.topology.resolved import Link
from momlint.prove.bridged.stores.streams import StreamLayout


class OriginDenials:
    """Compares the denials of one design. `open` has each subject and designed hop whose deployed link passes it."""

    def __init__(self, sides: Sides, layout: StreamLayout) -> None:
        self._sides = sides
        self._layout = layout
        self._names = layout.net.names
        self._units = {written.name: sides.design.units[broker] for broker, written in sides.design.brokers.items()}
        self._leaving: dict[int, list[Hop]] = defaultdict(list)
        self._entering: dict[int, list[Hop]] = defaultdict(list)
        by_link = defaultdict(list)
        for hop in layout.normal.working.hops:
            self._leaving[hop.tail].append(hop)
            self._entering[hop.head].append(hop)
            by_link[hop.link].append(hop)
        self.open = [
            (subject, hop) for subject, link in layout.denials for hop in by_link[link] if self._passing(hop, subject)
        ]

    def differences(self, keys_of: Callable[[str], Sequence[str]]) -> Iterator[Difference]:
        """Yield each link over which one origin hears the other's publishers. `keys_of` gives a subject's entries."""
        for subject, hop in self.open:
            if not self._joins_origins(subject, hop):
                continue
            sides, deployed = self._sides, self._passing(hop, subject)[0]
            route = sides.routes.get(deployed.id)
            key = "deny_exports" if route is None or route.route.outward else "deny_imports"
            tail, head = self._names[hop.tail], self._names[hop.head]
            how = phrase("design-joins-origins", subject=subject)
            designed = self._layout.net.topology.links[hop.link].place.below("durable")
            draft = Draft(
                DIFFERS,
                deployed.place,
                phrase("design-link-differs", tail=tail, head=head, how=how),
                f"add `{subject}` to `{key}`; a source carries those messages",
                related=[RelatedDraft(designed, "designed here")],
                label="deployed here",
                data={"source": tail, "broker": head},
            )
            keys = ("origins", sides.source(deployed.place)), ("origins", subject, sides.source(designed))
            yield Difference(draft, keys, topics=keys_of(subject))

    def _joins_origins(self, subject: str, hop: Hop) -> bool:
        homes = {stream.broker for stream in self._layout.streams if stream.subject == subject and not stream.sources}

        def before(broker: int) -> list[int]:
            return [
                each.tail for each in self._entering[broker] if each.tail != hop.head and self._passing(each, subject)
            ]

        def after(broker: int) -> list[int]:
            return [
                each.head for each in self._leaving[broker] if each.head != hop.tail and self._passing(each, subject)
            ]

        return not (homes.isdisjoint(reachable([hop.tail], before)) or homes.isdisjoint(reachable([hop.head], after)))

    def _passing(self, hop: Hop, subject: str) -> list[Link]:
        """Return the deployed links of a designed hop that forward a part of a subject."""
        tail, head = self._units.get(self._names[hop.tail], -1), self._units.get(self._names[hop.head], -1)
        return [link for link in self._sides.design.deployed.get((tail, head), ()) if forwards_some(link, subject)]
