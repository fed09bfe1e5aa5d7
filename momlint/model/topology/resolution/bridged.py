"""Resolves the settings, subscriptions and publications of a bridged topology."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, TypeVar

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.model.facts.syntaxes import Syntax, has_wildcards
from momlint.model.topology.filter_mistakes import filter_mistake, prefix_mistake, regex_mistake
from momlint.model.topology.resolution.brokers import BrokerResolver, guard_of
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Interest, Link, LinkFilter, Topology
from momlint.model.topology.validation.validate import Path

if TYPE_CHECKING:
    from momlint.model.topology.model import InterestEntry

Filter = TypeVar("Filter", LinkFilter, Interest)


def resolve_bridged(context: ResolutionContext, brokers: BrokerResolver, topology: Topology, *, designed: int) -> None:
    """Add ``routing.syntax``, ``routing.guard``, subscriptions and publications to the topology.

    The first `designed` documents are a design, whose ``guard`` is only compared with that of the brokers.
    """
    first: dict[str, Place] = {}
    for number, model in context.models:
        for name in ("syntax", "guard"):
            if model.routing is None or f"routing.{name}" not in context.documents[number].order:
                continue
            if name == "guard" and number < designed:
                continue
            place = Place(number, ("routing", name), "key")
            if first.setdefault(name, place) is not place:
                context.report_duplicate(f"`routing.{name}`", place, first[name])
            elif name == "syntax":
                topology.syntax = model.routing.syntax
            else:
                topology.guard = guard_of(model.routing.guard)
        if model.subscriptions is not None:
            interests = _interests(context, brokers, number, "subscriptions", model.subscriptions)
            if number >= context.written:
                interests = [replace(interest, is_implied=True) for interest in interests]
            topology.subscriptions = [*(topology.subscriptions or ()), *interests]
        if model.publications is not None:
            interests = _interests(context, brokers, number, "publications", model.publications)
            topology.publications = [*(topology.publications or ()), *interests]
        for name, queue in (model.queues or {}).items():
            for role, clients in (("producers", queue.producers), ("consumers", queue.consumers)):
                brokers.look_up_list(clients or (), number, ("queues", name, role))
    for broker in topology.brokers:
        if broker.place.document < context.written and (mistake := prefix_mistake(broker.prefix, topology.syntax)):
            context.drafts.append(mistake.at(broker.place.below("prefix")))
    topology.links = [with_valid_filters(context, topology.syntax, link) for link in topology.links]
    topology.subscriptions = topology.subscriptions and _drop_invalid(context, topology.syntax, topology.subscriptions)
    topology.publications = topology.publications and _drop_invalid(context, topology.syntax, topology.publications)


def with_valid_filters(context: ResolutionContext, syntax: Syntax, link: Link) -> Link:
    """Report the invalid filters of a link, and return it without them."""
    filters = link.filters
    if not filters:
        return link
    valid = _drop_invalid(context, syntax, filters)
    return replace(link, filters=tuple(valid)) if len(valid) < len(filters) else link


def _drop_invalid(context: ResolutionContext, syntax: Syntax, filters: Sequence[Filter]) -> list[Filter]:
    """Report and drop the invalid filters. The readers of broker files judge all but their regular expressions."""
    valid = []
    for entry in filters:
        if entry.place.document < context.written:
            draft = next(_written_mistakes(entry, syntax), None)
        else:
            mistake = regex_mistake(entry.filter, entry.syntax or syntax)
            draft = mistake.at(entry.place) if mistake else None
        if draft is None and isinstance(entry, LinkFilter) and (entry.to or entry.to_syntax):
            draft = _fixed_topic_mistake(entry, syntax)
        if draft is None:
            valid.append(entry)
        else:
            context.drafts.append(draft)
            context.incomplete.add(entry.place.section)
    return valid


def _written_mistakes(entry: LinkFilter | Interest, default: Syntax) -> Iterator[Draft]:
    """Yield a finding for each text of an entry that its syntax refuses."""
    syntax = entry.syntax or default
    if mistake := filter_mistake(entry.filter, syntax, is_own_syntax=syntax == default):
        yield mistake.at(entry.place)
    if not isinstance(entry, LinkFilter):
        return
    for key, prefix in (("strip", entry.strip), ("add", entry.add)):
        if mistake := prefix_mistake(prefix, syntax, is_own_syntax=syntax == default):
            yield mistake.at(entry.place.below(key))
    to_syntax = entry.to_syntax or syntax
    if entry.to and (mistake := filter_mistake(entry.to, to_syntax, is_own_syntax=to_syntax == default)):
        yield mistake.at(entry.place.below("to"))


def _fixed_topic_mistake(entry: LinkFilter, default: Syntax) -> Draft | None:
    """Return the finding for a link filter that has `to` or `to_syntax` and misuses it, or None."""

    def mistake(key: str, message: str, help_: str) -> Draft:
        return Draft("MOM102", Place(entry.place.document, (*entry.place.path, key), "key"), message, help_)

    if entry.to is None:
        return mistake("to_syntax", phrase("to-syntax-without-to"), "add `to`, or remove `to_syntax`")
    for key, value in (("strip", entry.strip), ("add", entry.add), ("deny", entry.deny)):
        if value:
            return mistake(key, phrase("to-with-prefix", key=key), f"keep either `to` or `{key}`")
    if has_wildcards(entry.to, entry.to_syntax or entry.syntax or default):
        message = phrase("wildcard-in-to", to=entry.to)
        return mistake("to", message, "name one topic, or use `strip` and `add` to keep a part of the topic")
    return None


def _interests(
    context: ResolutionContext, brokers: BrokerResolver, number: int, section: str, entries: Sequence[InterestEntry]
) -> list[Interest]:
    interests = []
    for position, entry in enumerate(entries):
        path: Path = (section, context.source_index(number, (section,), position))
        broker = brokers.look_up(entry.at, number, (*path, "at"), "value")
        if broker is None:
            context.incomplete.add(section)
        else:
            interests.append(Interest(Place(number, path), broker, entry.filter, entry.syntax, entry.local))
    return interests
