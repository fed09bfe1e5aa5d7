"""Reports references to undeclared brokers, clients, links, topics and colours, with one finding per name."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import islice

from momlint.base.nouns import BROKER
from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.resolution.brokers import BrokerResolver
from momlint.model.topology.resolution.context import MAX_RELATED, ResolutionContext
from momlint.model.topology.resolution.links import Links, endpoint_splits
from momlint.model.topology.resolution.scenarios import Scenarios
from momlint.model.topology.resolution.topics import TopicResolver
from momlint.model.topology.sections.selector_text import has_selector_syntax
from momlint.model.topology.short_forms.cells import names_in
from momlint.model.topology.spellings import SCENARIO_PATHS
from momlint.model.topology.validation.nearest import broker_hint, did_you_mean, name_help
from momlint.source.node_names import sought_noun, worded_as

#: The maximum number of unknown names of one kind that are reported individually.
_MAX_UNKNOWN = 100
#: Only this many unknown names get a hint, because finding the nearest name is slow in large topologies.
_MAX_HINTS = 50


def _accepts_client(place: Place) -> bool:
    """Return whether a place is a whole item of a list in an entry of ``topics``."""
    return place.path[0] == "topics" and isinstance(place.path[-1], int)


def _accepts_selector(place: Place) -> bool:
    return place.section in ("topics", "groups", "failures") and place.path[:2] != ("failures", "recovery")


class UnknownNames:
    """Turns the unresolved references from the other steps into findings with hints."""

    def __init__(
        self,
        context: ResolutionContext,
        brokers: BrokerResolver,
        links: Links,
        topics: TopicResolver,
        scenarios: Scenarios,
    ) -> None:
        self._context = context
        self._brokers = brokers
        self._links = links
        self._topics = topics
        self._scenarios = scenarios

    def report(self, *, rows_without_colours: bool) -> None:
        """Report all unknown names, except those that an unreadable section may declare."""
        if "brokers" not in self._context.lost:
            explained = self._context.origins.explained
            unknown = {name: places for name, places in self._brokers.unknown.items() if name not in explained}
            for number, (name, places) in enumerate(self._limited("MOM104", "broker", unknown)):
                self._report_broker(name, places, with_hint=number < _MAX_HINTS)
            self._report_clients()
        if not {"brokers", "links"} & self._context.lost:
            for number, (item, places) in enumerate(self._limited("MOM108", "link", self._links.unknown)):
                self._report_link(item, places, number)
        for number, (name, places) in enumerate(self._limited("MOM102", "topic", self._topics.unknown)):
            hint = did_you_mean(name, self._topics.names) if number < _MAX_HINTS else ""
            help_ = name_help(hint, "declare it under `topics:`")
            self._report_name("MOM102", phrase("undeclared-topic", name=name, hint=hint), places, help_)
        if "failures.colours" in self._context.lost or not (self._scenarios.unknown_colours or rows_without_colours):
            return
        if not self._scenarios.colour_index:
            self._context.drafts.append(
                Draft(
                    "MOM102",
                    self._context.section_places["failures.recovery"],
                    phrase("recovery-without-colours"),
                    "declare each failure scenario and its failed elements under `failures.colours`",
                )
            )
            return
        key = self._context.section_places["failures.colours"].path[-1]
        for number, (name, places) in enumerate(self._limited("MOM102", "colour", self._scenarios.unknown_colours)):
            hint = did_you_mean(name, self._scenarios.colour_index) if number < _MAX_HINTS else ""
            self._report_name(
                "MOM102",
                phrase("undeclared-colour", name=name, hint=hint),
                places,
                name_help(hint, f"declare it under `failures.{key}`"),
            )

    def _report_link(self, item: str, places: list[Place], number: int) -> None:
        """Report an unknown link. One similar link cannot stand for a pattern, which means a larger failure."""
        if has_selector_syntax(item):
            first, second = self._selectors_in(item)
            hint = ""
            help_ = f'write `{{between: ["{first}", "{second}"]}}` to name every link between these brokers'
        else:
            hint = self._link_hint(item, number)
            help_ = "refer to a link by its `id`, or by its brokers as `a--b` (`a->b` for a one-way link)"
        self._report_name("MOM108", phrase("unknown-link", item=item, hint=hint), places, help_)

    def _selectors_in(self, item: str) -> tuple[str, str]:
        """Return the ends of a pattern of links. Prefer those that both select brokers."""
        splits = [*endpoint_splits(item, "--"), *endpoint_splits(item, "->")]
        for ends in splits:
            if all(self._brokers.selectable.select(end, {}) for end in ends):
                return ends
        return splits[-1] if splits else ("a-*", "b-*")

    def _report_broker(self, name: str, places: list[Place], *, with_hint: bool) -> None:
        is_pattern = has_selector_syntax(name) and _accepts_selector(places[0])
        origins = self._context.origins
        if advice := origins.advice_for_members(name):
            cluster = origins.cluster_of(name)
            message = phrase("unmatched-broker-pattern", pattern=name)
            if cluster is not None:
                message = phrase("member-as-broker", name=name, cluster=cluster)
            help_ = advice
        elif is_pattern:
            message = phrase("unmatched-broker-pattern", pattern=name)
            help_ = self._brokers.selectable.advice_for(name, {})
        else:
            message, help_ = self._undeclared_broker(name, places, with_hint=with_hint)
        names, ids = self._brokers.names, self._brokers.index
        if names.common_noun(ids) is not BROKER:
            noun, help_ = sought_noun(name, [*map(names.noun, ids)]), "`momlint inspect` lists the names"
            if is_pattern:
                text = phrase("unmatched-resource-pattern", noun=noun, pattern=name)
            elif name in names.aliases:
                text = phrase("ambiguous-resource", name=name, choices=listed([*map(names.shown, names.aliases[name])]))
                help_ = "write one of these names"
            else:
                hint = did_you_mean(name, [*map(names.shown, ids), *names.aliases, *ids]) if with_hint else ""
                text = phrase("unknown-resource", noun=noun, name=name, hint=hint)
            message = worded_as(text, message)
        elif self._topics.clients.index.by_name and all(map(_accepts_client, places)):
            if not is_pattern:
                text, help_ = self._unknown_end(name, with_hint=with_hint)
                message = worded_as(text, message)
            elif self._topics.clients.index.names(name):
                help_ = f'a plain pattern matches only brokers; write `{{client: "{name}"}}` for clients'
        self._report_name("MOM104", message, places, help_)

    def _undeclared_broker(self, name: str, places: list[Place], *, with_hint: bool) -> tuple[str, str]:
        """Return the message and the help for a name that is neither a pattern nor a member of a cluster."""
        hint = broker_hint(name, self._candidates(places)) if with_hint else ""
        message = phrase("undeclared-broker", name=name, hint=hint)
        help_ = name_help(hint, "declare it under `brokers:`")
        if not hint and all(map(_accepts_client, places)):
            help_ = self._help_for_service(name) or help_
        if places[0].path[:-2] in (("groups",), *SCENARIO_PATHS) and (link := self._link_with_one_dash(name)):
            help_ = f"write `{link}` to name the link"
        elif places[0].path[:-2] in (("groups",), *SCENARIO_PATHS) and (inside := self._in_zone(name)):
            help_ = f"list the brokers of that zone ({listed(inside)}), or write `tolerate: {{zones: 1}}`"
        elif places[0].section == "links" and self._is_list_of_brokers(name):
            help_ = "the end of a link is not split into names; give each broker its own row or list item"
        elif has_selector_syntax(name) and self._brokers.selectable.select(name, {}):
            help_ = "this key takes no selector, so write an entry for each broker"
        elif _accepts_selector(places[0]) or places[0].section == "links":
            if selector := self._brokers.selectable.selector_for_value(name):
                message = phrase("undeclared-broker", name=name, hint="")
                help_ = f"write `{selector}` to select these brokers"
            elif with_hint and (advice := self._brokers.selectable.advice_for_syntax(name, {})):
                message, help_ = phrase("undeclared-broker", name=name, hint=""), advice
        return message, help_

    def _help_for_service(self, name: str) -> str:
        """Return the help for a publisher or subscriber that may be an application, or nothing without a broker."""
        brokers = self._brokers.declared
        ends = [*self._context.origins.members] or [broker.id for broker in brokers if broker.part_of is None]
        if not ends:
            return ""
        noun = "cluster" if self._context.origins.members else "broker"
        advice = f"write the {noun} that it connects to, such as `{ends[0]}`"
        return f"if `{name}` is a service, {advice}; only a further broker belongs under `brokers:`"

    def _in_zone(self, zone: str) -> list[str]:
        names = [broker.id for broker in self._brokers.declared if broker.zone == zone]
        for members in self._context.origins.members.values():
            names += (member.name for member in members if member.entry.zone == zone)
        return names

    def _unknown_end(self, name: str, *, with_hint: bool) -> tuple[str, str]:
        """Return the message and the help for a plain name that may have meant a broker or a client."""
        clients = self._topics.clients
        # Clients of one name get a folder before it, or a namespace or variant after it.
        qualified = re.compile(rf"(.+/)?{re.escape(name)}([.:].+)?")
        namesakes = sorted(filter(qualified.fullmatch, clients.index.by_name))
        if len(namesakes) > 1:
            return phrase("ambiguous-client", name=name, choices=listed(namesakes)), "write one of these names"
        hint, help_ = "", "`momlint inspect` lists the brokers and clients"
        if namesakes:
            hint = phrase("did-you-mean", near=namesakes[0])
        elif with_hint:
            hint = broker_hint(name, [*self._brokers.index, *clients.index.by_name])
        return phrase("unknown-end", name=name, hint=hint), help_

    def _report_clients(self) -> None:
        clients = self._topics.clients
        for number, (name, places) in enumerate(self._limited("MOM104", "client", clients.unknown)):
            known = clients.index.by_name
            hint = did_you_mean(name, known) if number < _MAX_HINTS else ""
            help_ = "`momlint inspect` lists the clients"
            if name in self._brokers.index:
                help_ = f"`{name}` is a broker, so write it without `client`"
            elif not known:
                help_ = "momlint finds clients in the containers of a `deployment`, and found none for these brokers"
            self._report_name("MOM104", phrase("unknown-client", name=name, hint=hint), places, help_)

    def _limited(self, code: str, what: str, unknown: Mapping[str, list[Place]]) -> Iterator[tuple[str, list[Place]]]:
        """Yield the first unknown names, and report all remaining names in one finding."""
        yield from islice(unknown.items(), _MAX_UNKNOWN)
        rest = list(islice(unknown.items(), _MAX_UNKNOWN, None))
        if rest:
            name, places = rest[0]
            more = f"and {len(rest) - 1} more are" if len(rest) > 1 else "is"
            self._context.drafts.append(
                Draft(
                    code,
                    places[0],
                    phrase("more-undeclared", what=what, name=name, more=more, limit=_MAX_UNKNOWN),
                    "check for a missing section, or a file missing from `include`",
                )
            )

    def _candidates(self, places: Sequence[Place]) -> Collection[str]:
        """Return the names that an unknown broker may stand for. Colours and groups accept more than brokers."""
        in_colours = [place.path[:2] in SCENARIO_PATHS for place in places]
        if not all(is_colour or place.path[0] == "groups" for is_colour, place in zip(in_colours, places, strict=True)):
            return self._brokers.index
        groups = self._scenarios.group_index if all(in_colours) else ()
        return dict.fromkeys([*self._brokers.index, *groups, *self._scenarios.membership.names()])

    def _is_list_of_brokers(self, cell: str) -> bool:
        names = names_in(cell, self._brokers.index)
        return len(names) > 1 and all(name in self._brokers.index for name in names)

    def _link_with_one_dash(self, name: str) -> str | None:
        """Return ``a--b`` for the name ``a-b``, if there is such a link."""
        spellings = map("--".join, endpoint_splits(name, "-"))
        return next(filter(self._links.find_by_endpoints, spellings), None)

    def _link_hint(self, item: str, number: int) -> str:
        if number >= _MAX_HINTS:
            return ""
        for left, right in endpoint_splits(item, "->"):
            ends = (self._brokers.index.get(left, -1), self._brokers.index.get(right, -1))
            both = self._links.names.both_ways.get((min(ends), max(ends)))
            if both:
                name = self._links.declared[both[0]].id
                return phrase("two-way-link-hint", left=left, right=right, name=name)
        return did_you_mean(item, self._links.names.by_id)

    def _report_name(self, code: str, message: str, places: list[Place], help_: str) -> None:
        """Report an unknown name at its first use, with the other uses as related locations."""
        ordered = sorted(self._context.distinct(places), key=self._source_order)
        if len(ordered) > 1:
            message = phrase("used-in-places", message=message, count=len(ordered))
        related = [RelatedDraft(place, "used here too") for place in ordered[1 : 1 + MAX_RELATED]]
        self._context.drafts.append(Draft(code, ordered[0], message, help_, related=related))

    def _source_order(self, place: Place) -> tuple[int, int]:
        # Uses within a section were recorded in source order, and the sort is stable.
        order = self._context.documents[place.document].order
        section = str(place.path[0])
        if section in ("failures", "routing"):
            section = f"{section}.{place.path[1]}"
        return place.document, order.get(section, 0)
