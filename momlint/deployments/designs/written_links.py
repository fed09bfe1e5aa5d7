"""Finds the written links, ``transit`` and ``guard`` that the broker configuration does not have.

In a design, the files decide, and such a setting is a difference. In any other file it takes effect, and so prevents a
proof until it is ``assumed``.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from functools import cached_property

from momlint.base.errors import TooLarge
from momlint.base.phrasing import phrase
from momlint.deployments.designs.context import DIFFERS, UNCONFIRMED, Difference, Sides
from momlint.deployments.designs.link_settings import shown
from momlint.deployments.designs.links import FilterComparison
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.resolved import Link

#: The keys of ``guard``, with the values that apply if a product sets none.
_GUARD_DEFAULTS: Mapping[str, object] = {"split_horizon": "none", "visited": "none", "once": False, "hops": None}


def unconfirmed_links(sides: Sides) -> Iterator[Difference]:
    """Yield a warning for each written link that adds a path between two read brokers."""
    design = sides.design
    if sides.has_unread_routes:  # The written links may stand for them.
        return
    for link in design.unconfirmed:
        tail, head = sides.name(link.tail), sides.name(link.head)
        deployed = design.deployed.get(design.ends_of(link), [])
        if deployed:
            message = phrase("written-link-exceeds-files", tail=tail, head=head)
        else:
            message = phrase("written-link-not-in-files", tail=tail, head=head)
        draft = Draft(
            UNCONFIRMED,
            link.place,
            message,
            "add it to a broker's configuration; if it is made at run time, mark it `assumed: true`",
            related=[RelatedDraft(other.place, "the configured link") for other in deployed[:1]],
            label="only written here",
            data={"source": tail, "broker": head},
        )
        yield Difference(draft, (("written", sides.source(link.place)),))


class BrokerSettings:
    """Compares ``transit`` and ``guard`` with the configuration of one topology's brokers."""

    def __init__(self, sides: Sides) -> None:
        self._sides = sides
        self._design = sides.design

    def differences(self) -> Iterator[Difference]:
        """Yield each setting that the files contradict, unless its broker is ``assumed``."""
        for broker, (owner, _) in sorted(self._sides.nodes.items()):
            written = self._design.brokers.get(broker)
            entry = written.entry if written else None
            if (entry and entry.assumed) or owner.family.is_proxy:
                continue
            if written and entry and "transit" in entry.model_fields_set:
                yield from self._transit(broker, entry.transit, written.place.below("transit"))
            if self._sides.joined.routed:
                continue
            for key in _GUARD_DEFAULTS:
                if written and entry and entry.guard and getattr(entry.guard, key) is not None:
                    yield from self._guard(broker, key, getattr(entry.guard, key), written.place.below("guard"))
                elif self._design.guard and getattr(self._design.guard[0], key) is not None:
                    yield from self._guard(broker, key, getattr(self._design.guard[0], key), self._design.guard[1])

    @cached_property
    def _links_at(self) -> dict[int, list[Link]]:
        """Return the deployed links that may enter or leave each unit, also after a failover."""
        links_at = defaultdict(list)
        for ends, links in self._design.deployed.items():
            if ends[0] == ends[1]:
                continue
            for link in links:
                for unit in {*self._reached(link, link.tail), *self._reached(link, link.head)}:
                    links_at[unit].append(link)
        return links_at

    def _reached(self, link: Link, end: int) -> tuple[int, ...]:
        return self._design.units[end], *self._design.standbys_of(link, end)

    def _configured_guard(self, broker: int) -> Mapping[str, object]:
        owner, _ = self._sides.nodes[broker]
        return {**_GUARD_DEFAULTS, **self._sides.joined.network.guards[owner.family.name]}

    def _guard(self, broker: int, key: str, wanted: object, place: Place) -> Iterator[Difference]:
        guard, links = self._configured_guard(broker), self._links_at[self._design.units[broker]]
        if wanted == guard[key] or not links:
            return
        if key == "hops":
            # A design's limit is compared link by link. Any other applies only to the links that have none.
            unlimited = (link for link in links if link.max_hops is None and not (link.unguarded or link.counter))
            if self._design.is_whole or all(link.tail != broker for link in unlimited):
                return
        # In a design, a two-way link stands for a connection. Loop detection also stops a message from going back.
        stops_returns = guard["split_horizon"] != "none" or guard["visited"] != "none"
        if key == "split_horizon" and wanted != "none" and self._design.is_whole and stops_returns:
            return
        clause = phrase("design-other-value", found=shown(key, guard[key]), wanted=shown(key, wanted))
        yield self._difference(broker, "guard", clause, place, self._sides.config_place(broker))

    def _transit(self, broker: int, wanted: bool, place: Place) -> Iterator[Difference]:
        sides = self._sides
        found = sides.nodes[broker][1].transit
        if wanted == found:
            return
        clause = phrase("design-other-value", found=shown("transit", found), wanted=shown("transit", wanted))
        evidence: tuple[str, Place] | None = clause, sides.config_place(broker)
        if found and not sides.joined.routed and sides.loaded.content is None:
            try:  # A bridged broker has no such setting, so its links decide.
                evidence = self._forwarding(broker)
            except TooLarge:
                evidence = phrase("design-may-forward"), sides.config_place(broker)
        if evidence is not None:
            yield self._difference(broker, "transit", evidence[0], place, evidence[1])

    def _forwarding(self, broker: int) -> tuple[str, Place] | None:
        """Describe a message of another broker that a broker passes on, and locate the filter that does so."""
        sides, unit = self._sides, self._design.units[broker]
        guard, links = self._configured_guard(broker), self._links_at[unit]
        leaving = [link for link in links if unit in self._reached(link, link.tail)]
        for arriving in (link for link in links if unit in self._reached(link, link.head)):
            onward = [link for link in leaving if not _is_prevented(arriving, link, guard)]
            if onward and (found := FilterComparison([arriving], onward, sides.topology.syntax).through_both()):
                topic, rule = found
                tail, head = sides.name(arriving.tail), sides.name(rule.link.head)
                return phrase("design-forwards", topic=topic, tail=tail, head=head), rule.written.place
        return None

    def _difference(self, broker: int, key: str, clause: str, written: Place, configured: Place) -> Difference:
        name = self._sides.name(broker)
        help_ = f"correct the configuration, or remove `{key}`; if something else enforces it, give the broker "
        help_ += f"its own `{key}` and `assumed: true`" if written.section == "routing" else "`assumed: true`"
        if self._design.is_whole:
            message = phrase("design-broker-differs", name=name, how=clause)
            code, place, label, other = DIFFERS, configured, "deployed here", RelatedDraft(written, "designed here")
        else:
            message = phrase("written-setting-not-in-files", name=name, how=clause)
            code, place, label = UNCONFIRMED, written, "overrides the configuration"
            other = RelatedDraft(configured, "configured here")
        draft = Draft(code, place, message, help_, related=[other], label=label, data={"broker": name})
        return Difference(draft, ((key, self._sides.source(written)),), broker=broker)


def _is_prevented(arriving: Link, leaving: Link, guard: Mapping[str, object]) -> bool:
    """Return whether loop prevention stops every message that would cross one link and then the other."""
    is_same_connection = arriving.connection is not None and arriving.connection == leaving.connection
    is_tracked = not arriving.echo and (arriving.forgets or not arriving.unguarded)
    if is_same_connection and is_tracked and guard["split_horizon"] == "connection":
        return True
    if arriving.unguarded or leaving.unguarded:
        return False
    if leaving.head == arriving.tail and guard["visited"] != "none":
        return True
    return leaving.max_hops == 1 and leaving.counter == arriving.counter
