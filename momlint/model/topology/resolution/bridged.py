"""Resolves the settings, subscriptions and publications of a bridged topology."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, TypeVar

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.model.facts.syntaxes import KeySyntax, Syntax, has_wildcards, regex_in
from momlint.model.topology.resolution.brokers import BrokerResolver, guard_of
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Interest, Link, LinkFilter, Topology
from momlint.model.topology.validation.validate import Path

if TYPE_CHECKING:
    from momlint.model.topology.model import InterestEntry

Filter = TypeVar("Filter", LinkFilter, Interest)


def resolve_bridged(
    context: ResolutionContext, brokers: BrokerResolver, topology: Topology, *, written: int, designed: int
) -> None:
    """Add ``routing.syntax``, ``routing.guard``, subscriptions and publications to the topology.

    The documents from number `written` on come from broker configuration. The first `designed` documents are a design,
    whose ``guard`` is only compared with that of the brokers.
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
            if number >= written:
                interests = [replace(interest, is_implied=True) for interest in interests]
            topology.subscriptions = [*(topology.subscriptions or ()), *interests]
        if model.publications is not None:
            interests = _interests(context, brokers, number, "publications", model.publications)
            topology.publications = [*(topology.publications or ()), *interests]
        for name, queue in (model.queues or {}).items():
            for role, clients in (("producers", queue.producers), ("consumers", queue.consumers)):
                brokers.look_up_list(clients or (), number, ("queues", name, role))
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
    """Report and drop the filters with a Kafka regular expression that cannot be compiled, or a misuse of `to`."""
    valid = []
    for entry in filters:
        mistake = regex_mistake(entry.filter, entry.syntax or syntax, entry.place)
        if mistake is None and isinstance(entry, LinkFilter) and (entry.to or entry.to_syntax):
            mistake = _fixed_topic_mistake(entry, syntax)
        if mistake is None:
            valid.append(entry)
        else:
            context.drafts.append(mistake)
    return valid


def regex_mistake(text: str, syntax: KeySyntax, place: Place) -> Draft | None:
    """Return the finding for a filter that is a Kafka regular expression and cannot be compiled, or None."""
    if (expression := regex_in(text, syntax)) is not None:
        from momlint.base.regex.automata import automaton_of
        from momlint.base.regex.syntax import Malformed, Unsupported

        try:
            automaton_of(expression)
        except (Malformed, Unsupported) as error:
            return Draft("MOM102", place, phrase("unusable-regex", why=error), "correct or simplify the expression")
    return None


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
