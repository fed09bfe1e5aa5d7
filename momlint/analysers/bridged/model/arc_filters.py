"""Compiles the topic filters of a link."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from momlint.analysers.bridged.matching.patterns import Language, Pattern, Tokens
from momlint.analysers.bridged.matching.tokenising import ends_within, new_name
from momlint.findings import Place
from momlint.model.facts.wiring import Variant
from momlint.model.topology.resolved import Link, LinkFilter, Topology


class ArcFilter(NamedTuple):
    """A link's topic filter: forward topics that match `pattern`, remove the prefix `strip`, and prepend `add`.

    The first matching entry of an arc applies. With `deny`, it blocks the topic. `given` is the entry as written, or
    None if the arc has no filters. With `whole`, `add` is the complete new name of every matching topic.
    """

    pattern: Pattern | None
    strip: Tokens
    add: Tokens
    deny: bool
    place: Place
    given: LinkFilter | None
    whole: bool = False

    def renamed(self, topic: Tokens, *, glued: bool) -> Tokens:
        """Return the new name of a matching topic. The prefix is not stripped if the result would be empty."""
        if self.whole:
            return self.add
        if self.strip and topic[: len(self.strip)] == self.strip:
            rest = topic[len(self.strip) :]
            empties = rest == () if glued else rest == ("",)
            # Strip the prefix if the rest has some text, or if `add` gives an empty rest a name.
            if (empties and self.add) or (rest and not empties):
                topic = rest
        return (*self.add, *topic)


def ends_allow_list(entries: Sequence[ArcFilter], entry: ArcFilter) -> bool:
    """Return whether an entry only denies the rest after a list of allowed topics, as NATS permissions do."""
    denies_all = entry.deny and entry.given is not None and entry.given.filter in (">", "#")
    return denies_all and entry is entries[-1] and not all(other.deny for other in entries)


def entries_of(topology: Topology, language: Language, link: Link, variant: Variant | None) -> tuple[ArcFilter, ...]:
    """Return the filters of a link, or those of one of its variants."""
    filters = link.filters
    if filters is None:
        return (ArcFilter(pattern=None, strip=(), add=(), deny=False, place=link.place, given=None),)
    if filters and variant is not None and variant.filters is not None:
        place, syntax = filters[-1].place, filters[-1].syntax
        filters = tuple(LinkFilter(place, text, deny=denies, syntax=syntax) for text, denies in variant.filters)
    return tuple([_entry(topology, language, written) for written in filters])


def _entry(topology: Topology, language: Language, written: LinkFilter) -> ArcFilter:
    """Compile a link's filter and its remapping."""
    pattern = language.filter(written.filter, written.syntax)
    if written.to is not None:
        return ArcFilter(
            pattern,
            strip=(),
            add=language.tokens(written.to, written.to_syntax or written.syntax),
            deny=False,
            place=written.place,
            given=written,
            whole=True,
        )
    if not (written.strip or written.add):
        return ArcFilter(pattern, strip=(), add=(), deny=written.deny, place=written.place, given=written)
    if not language.glued and ends_within(topology, written):
        name = new_name(written.syntax or topology.syntax, written)
        assert name is not None  # otherwise `is_glued` would be true
        return ArcFilter(
            pattern,
            strip=(),
            add=language.tokens(name, written.syntax),
            deny=written.deny,
            place=written.place,
            given=written,
            whole=True,
        )
    strip, add = language.prefix(written.strip, written.syntax), language.prefix(written.add, written.syntax)
    return ArcFilter(pattern, strip, add, written.deny, written.place, given=written)
