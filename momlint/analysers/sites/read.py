"""Builds a `Design` from a topology's documents and reports undeclared names as MOM102."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.interface import declared_twice
from momlint.analysers.sites.form import (
    DeliverySettings,
    Design,
    Numbering,
    Safeguards,
    Site,
    SiteClient,
    SiteTolerance,
)
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.model.topology.places import delivery_places
from momlint.model.topology.service_levels import default_tolerate
from momlint.model.topology.validation.nearest import did_you_mean

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.sections.delivery_model import ClientEntry, DeliveryEntry, SiteEntry

#: The numbering schemes allowed for each order. The first is the default.
_NUMBERINGS: dict[str, tuple[Numbering, ...]] = {"fifo": ("publisher", "link"), "total": ("sequencer", "subscriber")}


class ParsedDesign(NamedTuple):
    """The parsed design and the input errors found in it."""

    design: Design
    drafts: list[Draft]


def read(loaded: LoadedTopology) -> ParsedDesign:
    """Read `sites`, `delivery`, `clients` and `failures.tolerate` from all documents of the topology."""
    return _Read(loaded).run()


class _Read:
    def __init__(self, loaded: LoadedTopology) -> None:
        assert loaded.topology is not None
        self.topology = loaded.topology
        self.documents = [
            (number, document.model) for number, document in enumerate(loaded.checked) if document.model is not None
        ]
        self.lost = {section for document in loaded.checked for section in document.lost}
        self.drafts: list[Draft] = []
        self.index: dict[str, int] = {}

    def run(self) -> ParsedDesign:
        sites = self.sites()
        settings = self.settings()
        clients = self.clients()
        known = "sites" not in self.lost
        return ParsedDesign(
            Design(
                tuple(sites) if known else None,
                settings if known else None,
                clients if known else None,
                self.tolerance(),
                "sites" not in self.topology.incomplete,
            ),
            self.drafts,
        )

    def sites(self) -> list[Site]:
        """Return the sites of all documents and fill `index`. Report duplicate names, and a design without sites."""
        entries: dict[str, tuple[SiteEntry, Place]] = {}
        for number, model in self.documents:
            for name, entry in (model.sites or {}).items():
                place = delivery_places.site(number, name)
                if name in entries:
                    self.drafts.append(declared_twice(f"site `{name}`", place, entries[name][1]))
                else:
                    entries[name] = entry, place
        if not entries and "sites" not in self.lost:
            places = self.topology.section_places
            place = next(places[section] for section in ("sites", "delivery", "clients") if section in places)
            self.drafts.append(
                Draft("MOM102", place, phrase("no-sites"), "declare them, as `sites: {s1: {brokers: [b1]}}`")
            )
            self.lost.add("sites")
        self.index = {name: number for number, name in enumerate(entries)}
        broker_places: dict[str, Place] = {}
        sites = []
        for name, (entry, place) in entries.items():
            brokers = []
            for position, broker in enumerate(entry.brokers):
                broker_place = delivery_places.item(place, "brokers", position)
                if broker in broker_places:
                    self.drafts.append(declared_twice(f"broker `{broker}`", broker_place, broker_places[broker]))
                # Count a broker even if another site also lists it.
                if broker not in brokers:
                    broker_places.setdefault(broker, broker_place)
                    brokers.append(broker)
            parent = self.index.get(entry.parent)
            sites.append(
                Site(
                    name,
                    parent_name=entry.parent,
                    parent=parent,
                    brokers=tuple(brokers),
                    latency_ms=entry.latency_ms,
                    place=place,
                )
            )
        return sites

    def settings(self) -> DeliverySettings | None:
        """Return the settings of the first ``delivery`` section, or None if the section is missing or invalid.

        It is invalid if its numbering does not fit its order, or if its sequencer is not a known site.
        """
        first: tuple[DeliveryEntry, Place] | None = None
        for number, model in self.documents:
            place = delivery_places.delivery(number)
            if model.delivery is not None and first is not None:
                self.drafts.append(declared_twice("`delivery`", place, first[1]))
            elif model.delivery is not None:
                first = model.delivery, place
        if first is None or "delivery" in self.lost:
            return None
        entry, place = first
        numbering = entry.numbering
        fitting = _NUMBERINGS.get(entry.order, ())
        if fitting and numbering is not None and numbering not in fitting:
            self.drafts.append(
                Draft(
                    "MOM102",
                    delivery_places.value(place, "numbering"),
                    phrase("numbering-mismatch", fitting=" or ".join(fitting), order=entry.order, numbering=numbering),
                    "use `publisher` or `link` with `order: fifo`, and `sequencer` or `subscriber` with `order: total`",
                )
            )
            return None
        sequencer = None
        if entry.sequencer:
            at = delivery_places.value(place, "sequencer")
            sequencer = self.site(entry.sequencer, at)
            if sequencer is None:
                return None
        number_by = (numbering or fitting[0]) if fitting else None
        safeguards = Safeguards(
            ordered=entry.channels == "ordered",
            subscriptions="subscriptions" in entry.replicate,
            counters="counters" in entry.replicate,
            seen="seen" in entry.replicate,
            early=entry.acknowledge == "before-forwarding",
            retransmit=entry.retransmit,
            suspect_after_ms=entry.suspect_after_ms,
            dead_after_ms=entry.dead_after_ms,
        )
        return DeliverySettings(
            filtering=entry.routing == "filtering",
            order=entry.order,
            numbering=number_by,
            sequencer=sequencer,
            place=place,
            safeguards=safeguards,
        )

    def clients(self) -> tuple[SiteClient, ...] | None:
        """Return the clients of all documents, or None if any client is unreadable or has an unknown site."""
        entries: dict[str, tuple[ClientEntry, Place]] = {}
        for number, model in self.documents:
            for name, entry in (model.clients or {}).items():
                place = delivery_places.client(number, name)
                if name in entries:
                    self.drafts.append(declared_twice(f"client `{name}`", place, entries[name][1]))
                else:
                    entries[name] = entry, place
        clients = []
        for name, (entry, place) in entries.items():
            site = self.site(entry.site, delivery_places.value(place, "site"))
            if site is not None:
                clients.append(SiteClient(name, site, _once(entry.publishes), _once(entry.subscribes), place))
        # A missing subscriber changes where events are routed, so one unreadable client makes starvation undecidable.
        is_complete = len(clients) == len(entries) and "clients" not in self.topology.incomplete
        return tuple(clients) if is_complete else None

    def tolerance(self) -> SiteTolerance | None:
        """Return the failures to tolerate. If the topology has broker links, `tolerate.links` applies only to those."""
        if "failures.tolerate" in self.topology.incomplete:
            return None
        tolerate = default_tolerate(self.topology)
        if tolerate is None:
            return SiteTolerance()
        return SiteTolerance(tolerate.brokers, 0 if self.topology.links else tolerate.links, tolerate.place)

    def site(self, name: str, place: Place) -> int | None:
        number = self.index.get(name)
        if number is None and "sites" not in self.lost:
            message = phrase("unknown-site", name=name, hint=did_you_mean(name, self.index))
            self.drafts.append(Draft("MOM102", place, message, "declare it under `sites`"))
        return number


def _once(topics: Iterable[str] | None) -> tuple[str, ...]:
    return tuple(dict.fromkeys(topics or ()))
